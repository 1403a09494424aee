// Package jobs decides about jobs: which tasks start, why others wait, when a job stops, and when its record goes. The
// state writes the results of tasks itself, in the command that ends their process.
package jobs

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/server/steps"
)

const (
	// An app keeps the Kept jobs that have ended last, for KeptFor, and each for keptAtLeast.
	Kept, KeptFor, keptAtLeast = 1000, 7 * 24 * time.Hour, time.Hour
	// passMax is how many tasks one pass starts, so that services never wait long for the next. commandMax keeps
	// entries of the log small.
	passMax, commandMax = 5000, 1000
)

// Step stops jobs and tasks whose time is up, and removes old jobs. due is when it has to look again, whatever changes.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, due time.Time) {
	for j := range v.JobsOpen() {
		if !j.Active() {
			continue
		}
		_, pause := j.Ready(in.Now)
		due = steps.Sooner(due, pause)
		end := j.Opened.Add(j.Spec.Deadline)
		switch b, built := v.Build(j.Build); {
		case built && b.Status == api.BuildFailed:
			cmds = append(cmds, state.StopJob{Job: j.ID, Result: api.JobFailed,
				Cause: fmt.Sprintf("build %s failed: %s", b.ID, b.Failure)})
		case j.Spec.Deadline == 0:
		case in.Now.Before(end):
			due = steps.Sooner(due, end)
		default:
			cmds = append(cmds, state.StopJob{Job: j.ID, Result: api.JobFailed,
				Cause: "it reached its deadline of " + j.Spec.Deadline.String()})
		}
	}
	stops, at := drain(v, in.Now)
	return slices.Concat(cmds, stops, reap(v, ch, in.Now)), steps.Sooner(due, at)
}

// drain stops the tasks on draining nodes that have had their time.
func drain(v *state.View, now time.Time) (cmds []state.Command, due time.Time) {
	if !Any(v) {
		return nil, due
	}
	var moves []state.DesiredMove
	for n := range v.Nodes() {
		if !n.Draining {
			continue
		}
		for p := range v.TransientOn(n.ID) {
			switch {
			case p.Kind != api.KindTask || p.Desired != api.DesiredRun || p.Run.Task.Leave.IsZero():
			case now.Before(p.Run.Task.Leave):
				due = steps.Sooner(due, p.Run.Task.Leave)
			default:
				moves = append(moves, state.DesiredMove{Process: p.ID, Desired: api.DesiredStop, Cause: api.StopShutdown,
					Reason: "node " + n.Name + " is draining"})
			}
		}
	}
	for part := range slices.Chunk(moves, commandMax) {
		cmds = append(cmds, state.SetDesired{Moves: part})
	}
	return cmds, due
}

// Any reports whether a job waits or runs.
func Any(v *state.View) bool {
	for range v.JobsOpen() {
		return true
	}
	return false
}

func reap(v *state.View, ch state.Changes, now time.Time) (cmds []state.Command) {
	var old []api.JobID
	for _, a := range steps.Apps(v, state.Changes{All: ch.All, Apps: ch.Apps}) {
		ended := slices.DeleteFunc(slices.Collect(v.Jobs(a.Name)), func(j *state.Job) bool { return !j.Status.Ended() })
		if len(ended) > Kept {
			slices.SortStableFunc(ended, func(a, b *state.Job) int { return b.Ended.Compare(a.Ended) })
		}
		for i, j := range ended {
			if age := now.Sub(j.Ended); i >= Kept && age >= keptAtLeast || age >= KeptFor {
				old = append(old, j.ID)
			}
		}
	}
	for part := range slices.Chunk(old, commandMax) {
		cmds = append(cmds, state.DropJobs{Jobs: part})
	}
	return cmds
}

// Place starts tasks in the room that the cluster has left after it has scheduled all else, and notes why others wait.
func Place(v *state.View, c *scheduler.Cluster, ch state.Changes, in steps.Input) (cmds []state.Command) {
	open := slices.Collect(v.JobsOpen())
	work := workOf(v, open, in.Now)
	c.Tasks(v, work, scheduler.Input{Now: in.Now, IDs: in.IDs, MovesMax: passMax})
	var notes []state.JobNote
	for i, w := range work {
		for part := range slices.Chunk(w.On, commandMax) {
			cmds = append(cmds, state.StartTasks{Index: v.Index(), Job: w.Job, On: part})
		}
		j := open[i]
		if w.Wait.Kind == "" && len(w.On) >= w.Ready {
			w.Wait = ownWait(j, len(w.On))
		}
		// The numbers in this text change with each task of another job.
		same := w.Wait.Kind == api.WaitNode && j.Wait.Kind == api.WaitNode && len(ch.Nodes) == 0 && !ch.All
		if j.Active() && w.Wait != j.Wait && !same && (w.Wait.Kind != "" || len(w.On) >= w.Ready) {
			notes = append(notes, state.JobNote{Job: j.ID, Wait: w.Wait})
		}
	}
	for part := range slices.Chunk(notes, commandMax/10) {
		cmds = append(cmds, state.NoteJobs{Waits: part})
	}
	return cmds
}

// ownWait says why the rules of a job let no more tasks start, after some have.
func ownWait(j *state.Job, started int) api.JobWait {
	switch {
	case j.Waiting() == started:
		return api.JobWait{}
	case j.Spec.Parallel > 0 && j.Counts.Running+started >= j.Spec.Parallel:
		return api.JobWait{Kind: api.WaitParallel, Text: fmt.Sprintf("only %d may run at once", j.Spec.Parallel)}
	}
	return api.JobWait{Kind: api.WaitPause, Text: "tasks that have failed pause before their next try"}
}

// Admitted returns the jobs whose tasks lack only a node, each with as many Ready as its queue and its team admit.
// Those that the present nodes could take come first.
func Admitted(v *state.View, now time.Time) (admitted []*scheduler.Work) {
	open := slices.Collect(v.JobsOpen())
	work := workOf(v, open, now)
	for _, kind := range []api.WaitKind{api.WaitRoom, api.WaitNode} {
		for i, w := range work {
			if open[i].Wait.Kind != kind {
				continue
			}
			for _, l := range w.Limits {
				w.Ready = min(w.Ready, l.Admits())
			}
			if w.Ready <= 0 {
				continue
			}
			for _, l := range w.Limits {
				l.Take(w.Ready)
			}
			admitted = append(admitted, w)
		}
	}
	return admitted
}
