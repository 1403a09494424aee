package sim

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Tasks is how the tasks of a job behave.
type Tasks struct {
	Take time.Duration
	// Fails reports whether a try exits with 1; nil for never.
	Fails func(task, try int) bool
}

// jobTruth is what really happened to the tasks of a job, on the nodes.
type jobTruth struct {
	Tasks
	starts map[int]int  // by index
	worked map[int]bool // a process has done all its work
	done   map[int]bool // the servers have said so
}

// newJob returns the command for a job. Its tasks exit with 0 on SIGTERM, without having done their work.
func (w *World) newJob(app api.AppName, spec api.JobSpec, ask api.Amount, b Tasks) state.CreateJob {
	service := api.ServiceSpec{Name: "work", Grace: 10 * time.Second, Scale: api.Scale{Ask: ask}}
	j := state.NewJob(w.rand.Job(), app, spec, &service)
	w.jobs[j.ID] = &jobTruth{Tasks: b, starts: map[int]int{}, worked: map[int]bool{}, done: map[int]bool{}}
	return state.CreateJob{Job: j}
}

// countStart counts the start of a task, and checks that its job allows it.
func (n *node) countStart(run *api.RunSpec) {
	truth := n.w.jobs[run.Task.Job]
	truth.starts[run.Index]++
	j, ok := n.w.State.View().Job(run.Task.Job)
	if ok && j.Spec.AtMostOnce && truth.starts[run.Index] > 1 {
		n.w.fail("task %d of job %s starts twice, with rerun: false", run.Index, j.ID)
	}
}

// runTask lets a task do its work. It is called again when the agent restarts.
func (n *node) runTask(p *proc) {
	run := p.a.Run
	truth := n.w.jobs[run.Task.Job]
	n.later(truth.Take, func() {
		if n.procs[p.a.Process] != p || p.l.Exit != nil || !p.l.TermAt.IsZero() {
			return
		}
		code := 1
		if truth.Fails == nil || !truth.Fails(run.Index, run.Task.Try) {
			code, truth.worked[run.Index] = 0, true
		}
		n.exit(p, 0, code)
	})
}

// checkJobs checks the jobs that a commit may have changed. View.Check has compared their counts with their processes.
func (w *World) checkJobs(before *state.View) {
	v := w.State.View()
	for was := range before.JobsOpen() {
		j, ok := v.Job(was.ID)
		if !ok || j == was {
			continue
		}
		truth, succeeded := w.jobs[j.ID], v.SucceededTasks(j)
		for i := range j.Spec.Tasks {
			switch is := succeeded.Has(i); {
			case truth.done[i] && !is:
				w.fail("task %d of job %s had succeeded, and runs or waits again", i, j.ID)
			case is && !truth.worked[i]:
				w.fail("task %d of job %s has succeeded, and no process has done its work", i, j.ID)
			case is:
				truth.done[i] = true
			}
		}
		for p := range v.TasksOf(j) {
			if p.Run.Task.Try > j.Spec.Tries {
				w.fail("task %d of job %s has try %d of %d", p.Run.Index, j.ID, p.Run.Task.Try, j.Spec.Tries)
			}
		}
	}
	for _, q := range v.Queues() {
		if q.Tasks > 0 && q.Running > q.Tasks || q.CPU > 0 && q.Used.CPU > q.CPU ||
			q.Memory > 0 && q.Used.Memory > q.Memory {
			w.fail("queue %s is over its limit: %+v", q.Name, q)
		}
		for i := 0; q.PerNode > 0 && q.Running > q.PerNode && i < len(w.nodes); i++ {
			if n := v.QueuedOn(q.Name, w.nodes[i].id); n > q.PerNode {
				w.fail("queue %s has %d tasks on node %s", q.Name, n, w.nodes[i].id)
			}
		}
	}
}

// limited is a queue with each kind of limit.
var limited = api.Queue{Name: "limited", Tasks: 5, CPU: 2000, Memory: 400 * api.MiB, PerNode: 2}

// taskSizes first reach the queue's limit of tasks, of memory and of CPU. The last fits on no node.
var taskSizes = []api.Amount{{CPU: 100, Memory: 64 * api.MiB}, {CPU: 500, Memory: 192 * api.MiB},
	{CPU: 1500, Memory: 64 * api.MiB}, {CPU: 64_000, Memory: 64 * api.MiB}}

// jobAction makes a user start, cancel or retry a job.
func (r *run) jobAction() {
	w, app := r.w, r.apps[r.w.pick(len(r.apps))]
	last := slices.Collect(w.State.View().Jobs(app))
	if len(last) > 0 && w.pick(4) == 0 {
		if j := last[w.pick(min(3, len(last)))]; !j.Status.Ended() {
			w.Submit("ann", state.StopJob{Job: j.ID, Result: api.JobCancelled, Cause: "cancelled"}, nil)
		} else if !j.Spec.AtMostOnce {
			w.Submit("ann", state.RetryJob{Job: j.ID}, nil)
		}
		return
	}
	spec := api.JobSpec{Name: "work", Tasks: 1 + w.pick(12), Parallel: w.pick(5), Tries: 1 + w.pick(3), Drain: time.Minute,
		Queue: []api.QueueName{api.DefaultQueue, limited.Name}[w.pick(2)]}
	switch w.pick(4) {
	case 0:
		spec.AtMostOnce, spec.Tries = true, 1
	case 1:
		spec.MaxFailed = new(w.pick(2))
	}
	cmd := w.newJob(app, spec, taskSizes[w.pick(len(taskSizes))], Tasks{
		Take: time.Duration(1+w.pick(40)) * time.Second, Fails: func(task, try int) bool { return task%5 >= try+2 }})
	if len(last) > 0 && w.pick(5) == 0 {
		cmd.Job.After = last[0].ID
		if len(last) > 2 {
			cmd.Job.AlsoAfter = []api.JobID{last[2].ID}
		}
	}
	w.Submit("ann", cmd, nil)
}

// jobsRest reports whether each job has ended, or says why it cannot go on.
func jobsRest(v *state.View) bool {
	for j := range v.JobsOpen() {
		if kind := j.Wait.Kind; j.Counts.Running > 0 || kind != api.WaitNode && kind != api.WaitJob &&
			(kind != api.WaitQueue || j.Runs.Scale.Ask.CPU <= limited.CPU) {
			return false
		}
	}
	return true
}

// settleJobs checks that the jobs come to rest without faults.
func (w *World) settleJobs() {
	if w.RunUntil(2*settleWithin, jobsRest) || len(w.broken) > 0 {
		return
	}
	var open []string
	for j := range w.State.View().JobsOpen() {
		open = append(open, fmt.Sprintf("%s %s %+v %+v", j.ID, j.Status, j.Counts, j.Wait))
	}
	w.fail("jobs neither end nor have a reason: %q", open)
}
