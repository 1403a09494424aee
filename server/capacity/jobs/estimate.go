package jobs

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/server/steps"
)

// An estimate places at most estimateMax tasks, in at most roundsMax rounds.
const estimateMax, roundsMax = 200_000, 100

// withoutTasks is a rack on which no task runs.
type withoutTasks struct{ scheduler.State }

func (v withoutTasks) Used(node api.NodeID) api.Usage {
	used := v.State.Used(node)
	for p := range v.TransientOn(node) {
		if p.Kind == api.KindTask {
			used = used.Without(p)
		}
	}
	return used
}

func (v withoutTasks) ProcessesOn(node api.NodeID) iter.Seq[*api.Process] {
	all := slices.Collect(v.State.ProcessesOn(node))
	return slices.Values(slices.DeleteFunc(all, func(p *api.Process) bool { return p.Kind == api.KindTask }))
}

// outlook is a job in an estimate.
type outlook struct {
	*state.Job
	each float64 // seconds that a task takes; 0 if it is not known
	left float64 // tasks; those that run count by what is left of them
}

// Estimate says when a job will probably start and end. The scheduler divides the rack among all jobs; time passes
// until the first of them ends; and so on. Services stay as they are, and no task fails.
func Estimate(v *state.View, j *state.Job, now time.Time) (e api.JobEstimate) {
	if !j.Active() {
		return e
	}
	open := slices.Collect(v.JobsOpen())
	var all []*outlook
	for _, one := range open {
		all = append(all, outlookOf(v, one, now))
	}
	c, at, budget := scheduler.NewCluster(withoutTasks{v}), now, estimateMax
	e.Note = "too much work is before it to tell"
	for round := 0; round < roundsMax && budget > 0; round++ {
		work := divide(v, c, open, all, now)
		mine := slices.IndexFunc(all, func(o *outlook) bool { return o.ID == j.ID })
		if len(work[mine].On) > 0 && j.Started.IsZero() && e.Start.IsZero() {
			e.Start = at
			if round == 0 && j.Wait.Kind != "" && j.Wait.Kind != api.WaitBuild {
				e.Start = firstEnd(v, all, now) // its share is in use
			}
		}
		first, takes := soonest(all, work)
		if first < 0 {
			e.Note = "no task of it, or of the jobs before it, has succeeded yet, so their time is not known"
			if !slices.ContainsFunc(work, func(w *scheduler.Work) bool { return len(w.On) > 0 }) {
				e.Note = "it cannot start on the rack as it is"
			}
			return e
		}
		at = at.Add(seconds(takes))
		if first == mine {
			each := seconds(all[mine].each)
			if e.End = at; !e.Start.IsZero() && e.End.Before(e.Start.Add(each)) {
				e.End = e.Start.Add(each)
			}
			e.Note = fmt.Sprintf("%d at once, %s each", len(work[mine].On), each.Round(100*time.Millisecond))
			return e
		}
		for i, o := range all {
			budget -= len(work[i].On)
			if o.each > 0 {
				o.left = max(0.01, o.left-takes/o.each*float64(len(work[i].On)))
			}
		}
		all = slices.Delete(all, first, first+1)
	}
	return e
}

func seconds(n float64) time.Duration { return time.Duration(min(n, 1e9) * float64(time.Second)) }

func outlookOf(v *state.View, j *state.Job, now time.Time) *outlook {
	o := &outlook{Job: j, left: float64(j.Waiting() + j.Counts.Running)}
	like := j
	for earlier := range v.Jobs(j.App) {
		if like.Counts.Succeeded > 0 {
			break
		}
		if earlier.Spec.Name == j.Spec.Name {
			like = earlier
		}
	}
	if like.Counts.Succeeded == 0 {
		return o
	}
	o.each = max(0.001, like.Took/float64(like.Counts.Succeeded))
	if j.Counts.Running > 0 {
		for p := range v.TasksOf(j) {
			o.left -= min(0.99, max(0, now.Sub(p.Created).Seconds()/o.each))
		}
	}
	return o
}

// divide lets the scheduler place the tasks of the jobs that are left, on a rack without any.
func divide(v *state.View, c *scheduler.Cluster, open []*state.Job, all []*outlook, now time.Time) []*scheduler.Work {
	l, work := newLimits(v, open, true), make([]*scheduler.Work, len(all))
	for i, o := range all {
		w := l.work(o.Job)
		w.Since, w.Ready, work[i] = now, min(int(math.Ceil(o.left)), o.Waiting()+o.Counts.Running), w
		if o.Waiting() == 0 {
			w.Ready = o.Counts.Running
		}
		if o.Spec.Parallel > 0 {
			w.Ready = min(w.Ready, o.Spec.Parallel)
		}
		awaited := o.Awaited()
		holds := func(before *outlook) bool { return slices.Contains(awaited, before.ID) }
		if !o.Active() || o.Blocked && slices.ContainsFunc(all, holds) {
			w.Ready = 0
		}
	}
	in := scheduler.Input{Now: now, IDs: api.NewIDs(1), MovesMax: estimateMax}
	c.Schedule(withoutTasks{v}, nil, nil, in) // forgets the round before
	c.Tasks(withoutTasks{v}, work, in)
	return work
}

// soonest returns the job that ends first, and after how many seconds; -1 if none is known to end.
func soonest(all []*outlook, work []*scheduler.Work) (first int, takes float64) {
	first = -1
	for i, o := range all {
		if width := len(work[i].On); width > 0 && o.each > 0 {
			if needs := o.left / float64(width) * o.each; first < 0 || needs < takes {
				first, takes = i, needs
			}
		}
	}
	return first, takes
}

// firstEnd returns when the first of the running tasks will probably end; zero if it is not known.
func firstEnd(v *state.View, all []*outlook, now time.Time) (at time.Time) {
	for _, o := range all {
		if o.each > 0 && o.Counts.Running > 0 {
			for p := range v.TasksOf(o.Job) {
				at = steps.Sooner(at, p.Created.Add(seconds(o.each)))
			}
		}
	}
	if !at.IsZero() && at.Before(now) {
		return now
	}
	return at
}
