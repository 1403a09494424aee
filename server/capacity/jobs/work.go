package jobs

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
)

// limits has what the queues and teams have left, during one plan.
type limits struct {
	v      *state.View
	queues map[api.QueueName]*queue
	teams  map[api.TeamName]*team
	// empty means that the plan is for a rack without tasks.
	empty bool
}

type queue struct {
	api.QueueInfo
	keptFor api.JobID
	on      map[api.NodeID]int // its tasks, for the nodes that were asked about
}

type team struct {
	room state.Room
	// whole is the room if its tasks had ended.
	whole   state.Room
	keptFor api.JobID
}

func newLimits(v *state.View, open []*state.Job, empty bool) *limits {
	l := &limits{v: v, queues: map[api.QueueName]*queue{}, teams: map[api.TeamName]*team{}, empty: empty}
	for _, j := range open {
		q := l.queues[j.Spec.Queue]
		if q == nil {
			record, _ := v.Queue(j.Spec.Queue)
			q = &queue{QueueInfo: api.QueueInfo{Queue: *record}, on: map[api.NodeID]int{}}
			l.queues[q.Name] = q
		}
		if !empty {
			inQueue{q, j}.Take(j.Counts.Running)
		}
		of := v.TeamOf(j.App)
		if of == nil {
			continue
		}
		t := l.teams[of.Name]
		if t == nil {
			t = &team{room: v.RoomOf(of)}
			t.whole, l.teams[of.Name] = t.room, t
		}
		t.whole = t.whole.After(reserved(j, -j.Counts.Running))
		if empty {
			t.room = t.whole
		}
	}
	return l
}

// workOf returns the jobs for the scheduler, in their order.
func workOf(v *state.View, open []*state.Job, now time.Time) []*scheduler.Work {
	l, work := newLimits(v, open, false), make([]*scheduler.Work, len(open))
	for i, j := range open {
		w := l.work(j)
		if w.Wait = held(v, j); w.Wait.Kind == "" {
			w.Ready, _ = j.Ready(now)
			w.Retries, w.Failed = j.Retries(now)
		}
		w.Running, w.Since, work[i] = j.Counts.Running, j.Moved, w
	}
	return work
}

// work returns a job with its limits, and without tasks.
func (l *limits) work(j *state.Job) *scheduler.Work {
	q := l.queues[j.Spec.Queue]
	w := &scheduler.Work{Job: j.ID, App: j.App, Spec: &j.Runs, Priority: q.Priority,
		Limits: []scheduler.Limit{inQueue{q, j}}}
	if j.Build == "" {
		w.Release = j.Release
	}
	if b, ok := l.v.Build(j.Build); ok {
		w.Spec = new(j.Runs)
		w.Spec.Platforms = b.Images[j.Runs.Name].Platforms
	}
	if of := l.v.TeamOf(j.App); of != nil {
		w.Limits = append(w.Limits, inTeam{l.teams[of.Name], j})
	}
	if q.PerNode > 0 {
		w.Placed = func(node api.NodeID) { q.on[node] = l.queuedOn(q, node) + 1 }
		w.Barred = func(node api.NodeID) string {
			if l.queuedOn(q, node) < q.PerNode {
				return ""
			}
			return fmt.Sprintf("at the limit of queue %s for a node, %d", q.Name, q.PerNode)
		}
	}
	return w
}

func (l *limits) queuedOn(q *queue, node api.NodeID) int {
	if _, known := q.on[node]; !known && !l.empty {
		q.on[node] = l.v.QueuedOn(q.Name, node)
	}
	return q.on[node]
}

// held says what a job needs before any task can start; nothing if it has all.
func held(v *state.View, j *state.Job) api.JobWait {
	if b, ok := v.Build(j.Build); ok && b.Status != api.BuildComplete {
		return api.JobWait{Kind: api.WaitBuild, Text: fmt.Sprintf("build %s makes its image", b.ID)}
	}
	switch awaited := j.Awaited(); {
	case len(awaited) == 1:
		return api.JobWait{Kind: api.WaitJob, Text: fmt.Sprintf("job %s has to succeed first", awaited[0])}
	case len(awaited) > 1:
		return api.JobWait{Kind: api.WaitJob, Text: fmt.Sprintf("jobs %s have to succeed first", api.JoinJobs(awaited))}
	}
	if b := v.HeldJob(j); b != nil {
		return api.JobWait{Kind: api.WaitData, Text: b.Text}
	}
	if a, ok := v.App(j.App); ok {
		r, ok := v.Release(v.TargetRelease(a))
		for i := 0; ok && i < len(r.Services); i++ {
			if r.Services[i].Scale.Stopped {
				return api.JobWait{Kind: api.WaitData, Text: "the app is stopped while its database moves"}
			}
		}
	}
	return api.JobWait{}
}

// inQueue is a queue as a scheduler.Limit.
type inQueue struct {
	q *queue
	j *state.Job
}

func (l inQueue) Admits() int {
	if l.q.keptFor != "" {
		return 0
	}
	return l.q.Admits(l.j.Runs.Scale.Ask)
}

func (l inQueue) Take(tasks int) {
	l.q.Running, l.q.Used = l.q.Running+tasks, l.q.Used.Add(reserved(l.j, tasks).Amount)
}

func (l inQueue) Full(keep bool) api.JobWait {
	text := fmt.Sprintf("queue %s is at its limit", l.q.Name)
	if empty := (api.QueueInfo{Queue: l.q.Queue}); empty.Admits(l.j.Runs.Scale.Ask) == 0 {
		text = fmt.Sprintf("one task needs more than all of queue %s; see: slipway jobs queues", l.q.Name)
	} else if keep && l.q.keptFor == "" {
		l.q.keptFor = l.j.ID
	}
	return api.JobWait{Kind: api.WaitQueue, Text: text}
}

// inTeam is a quota as a scheduler.Limit.
type inTeam struct {
	t *team
	j *state.Job
}

func (l inTeam) Admits() int {
	if l.t.keptFor != "" {
		return 0
	}
	return l.t.room.Fits(l.j.Reserves())
}

func (l inTeam) Take(tasks int) { l.t.room = l.t.room.After(reserved(l.j, tasks)) }

func (l inTeam) Full(keep bool) api.JobWait {
	if never := l.t.whole.Lacks(l.j.Reserves()); never != "" {
		return api.JobWait{Kind: api.WaitQuota, Text: never}
	}
	if keep && l.t.keptFor == "" && l.j.Reserves().GPUs == 0 { // or tasks without one would wait for a GPU
		l.t.keptFor = l.j.ID
	}
	return api.JobWait{Kind: api.WaitQuota, Text: "other tasks use the quota of its team; see: slipway rack teams"}
}

// reserved returns what some tasks of a job reserve.
func reserved(j *state.Job, tasks int) api.Reserved {
	one := j.Reserves()
	return api.Reserved{GPUs: one.GPUs * tasks, Amount: api.Amount{
		CPU: one.CPU * api.MilliCPU(tasks), Memory: one.Memory * api.Bytes(tasks), Disk: one.Disk * api.Bytes(tasks)}}
}
