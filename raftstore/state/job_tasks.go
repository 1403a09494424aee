package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// StartTasks gives nodes to the next tasks of a job. Apply chooses the indexes, so that a stale or repeated plan cannot
// start one twice, and leaves out what no longer fits. Index is as in ApplyPlan.
type StartTasks struct {
	Index uint64
	Job   api.JobID
	On    []api.Assign
}

// Type is the name of the command in the log.
func (StartTasks) Type() string { return "start_tasks" }

const (
	// The pause before a second try is pauseFirst. It doubles up to pauseMax.
	pauseFirst, pauseMax = 10 * time.Second, 6 * time.Minute
	// InterruptionsMax is how often a task runs again after a drain, an eviction or the loss of its node.
	InterruptionsMax = 50
	// A job keeps details of failuresMax tasks, each with failureLines lines of at most failureLineMax bytes.
	failuresMax, failureLines, failureLineMax = 100, 5, 200
)

// Reserves returns what each task counts towards a quota.
func (j *Job) Reserves() api.Reserved { return copiesOf(&j.Runs, j.Runs.Scale.Ask, 1) }

// HeldJob returns what the tasks of a job must wait for; nil for nothing. They would only use up their tries while a
// database is down, for whatever reason.
func (v *View) HeldJob(j *Job) *api.Blocker {
	if j.Build != "" || v.older().tasksIgnoreDatabases() { // one with its own image has neither volumes nor links
		return nil
	}
	if b := v.heldUser(api.OpJob, j.App, &j.Runs); b != nil {
		return b
	}
	for _, r := range v.DataUsedBy(j.App, &j.Runs) {
		if r.Serves() && v.Primary(r.Key()) == nil && !v.Unwanted(r) {
			return &api.Blocker{Text: fmt.Sprintf("%s is down; see: slipway status -a %s", r.Name(), r.App)}
		}
	}
	return nil
}

func (cmd StartTasks) apply(c *change) *api.Error {
	j, ok := c.Job(cmd.Job)
	if !ok {
		return api.NotFound("job", string(cmd.Job), nil)
	}
	q, _ := c.Queue(j.Spec.Queue)
	most, _ := j.Ready(c.at)
	most = min(most, c.queueFits(q, j), c.Room(j.App).Fits(j.Reserves()))
	if b, ok := c.Build(j.Build); most <= 0 || j.Build != "" && (!ok || b.Status != api.BuildComplete) {
		return api.Errorf(api.CodeConflict, "job %s can start no task now", j.ID)
	}
	if b := c.HeldJob(j); b != nil {
		return api.Errorf(api.CodeConflict, "job %s can start no task now: %s", j.ID, b.Text)
	}
	c.planned = cmd.Index
	c.changes.Expect(len(cmd.On))
	j = c.ownJob(j.ID)
	j.ownLists()
	for _, on := range cmd.On {
		if most == 0 {
			break
		}
		if reason := c.startTask(j, q, on); reason != "" {
			c.drop("process %s: %s", on.Process, reason)
		} else {
			most--
		}
	}
	return nil
}

// startTask creates the process of the next task of a job, or else returns the reason.
func (c *change) startTask(j *Job, q *api.Queue, on api.Assign) string {
	if _, exists := c.Process(on.Process); exists {
		return "exists already"
	}
	p := &api.Process{
		ID: on.Process, App: j.App, Service: j.Runs.Name, Kind: api.KindTask, Ask: j.Runs.Scale.Ask,
		Grant: on.Grant, Created: c.at, Observed: api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown},
	}
	if j.Build == "" {
		p.Release = j.Release
	}
	n, reason := c.takes(on.Node, p, on.Grant, false)
	if reason != "" {
		return reason
	}
	if q.PerNode > 0 && c.QueuedOn(q.Name, n.ID) >= q.PerNode {
		return "its queue has enough tasks there"
	}
	p.Node = n.ID
	if j.Build == "" {
		if reason := c.placeOnVolumes(p); reason != "" {
			return reason
		}
	}
	next := j.takeNext(n.ID, c.at)
	p.Run = &api.RunSpec{Timeout: j.Spec.Timeout, Index: next.Task,
		Task: &api.TaskRun{Job: j.ID, Try: next.Try, Interrupted: next.Interrupted, AtMostOnce: j.Spec.AtMostOnce}}
	c.list(p, false)
	c.reserve(p, 1)
	j.Counts.Running++
	j.Status, j.Moved = api.JobRunning, c.at
	if j.Started.IsZero() {
		j.Started = c.at
	}
	return ""
}

// endTask writes the result of a process that has ended into its job, and removes the process.
func (c *change) endTask(p *api.Process) {
	c.eraseProcess(p)
	j, o := c.ownJob(p.Job()), &p.Observed
	j.Counts.Running--
	next := Again{Task: p.Run.Index, Try: p.Run.Task.Try, Interrupted: p.Run.Task.Interrupted, At: c.at}
	exited, result := o.State == api.StateExited, api.TaskFailed
	switch {
	case exited && o.ExitCode == 0 && !o.Signalled && !o.OOM:
		result = api.TaskSucceeded
		j.Counts.Succeeded++
		j.Took += max(0, c.at.Sub(p.Created).Seconds())
	case interrupted(p), c.lostItsDatabase(j, p):
		result = api.TaskInterrupted
		j.Counts.Interrupted++
		next.Interrupted++
		// A lost node may have started it, and so may one that had created its container when it was told to stop.
		unstarted := (o.State == api.StateFailed || o.NodeFault) && o.Addr == "" && o.Started.IsZero()
		if j.Spec.AtMostOnce && !unstarted || next.Interrupted > InterruptionsMax {
			c.failTask(j, p, true)
		} else {
			j.runAgain(next)
		}
	case next.Try >= j.Spec.Tries || exited && slices.Contains(j.Spec.FailOn, o.ExitCode):
		c.failTask(j, p, false)
	default:
		j.Counts.Retried++
		next.At = c.at.Add(min(pauseMax, pauseFirst<<min(next.Try-1, 6)))
		next.Try++
		if !c.older().triesAreUnrecorded() {
			next.Node = p.Node
		}
		j.runAgain(next)
	}
	c.noteTry(j, p, result)
	if !j.Status.Ended() {
		c.settleJob(j)
	}
}

// lostItsDatabase reports whether a task that can run again has failed after the rack had stopped its database.
func (c *change) lostItsDatabase(j *Job, p *api.Process) bool {
	o := &p.Observed
	return !c.older().tasksIgnoreDatabases() && j.Build == "" && !j.Spec.AtMostOnce && !o.Signalled && !o.OOM &&
		c.stoppedUnder(p, &j.Runs)
}

// triedKept is how many tries a job keeps at least. It keeps fewer than twice as many.
const triedKept = 100

// TryOf describes the try that a process is. now is for one that has not ended.
func (v *View) TryOf(p *api.Process, result api.TaskResult, now time.Time) api.TaskTry {
	o := &p.Observed
	try := api.TaskTry{
		Task: p.Run.Index, Try: p.Run.Task.Try, Process: p.ID, Node: v.NodeName(p.Node), Result: result, Exit: o.ExitCode,
		Started: o.Started, PeakMemory: o.PeakMemory, Kills: int(o.Kills),
	}
	if !o.Started.IsZero() {
		try.Took = max(0, cmp.Or(o.Finished, now).Sub(o.Started))
	}
	return try
}

// noteTry adds a try that has ended to the table of its job.
func (c *change) noteTry(j *Job, p *api.Process, result api.TaskResult) {
	if c.older().triesAreUnrecorded() {
		return
	}
	try := c.TryOf(p, result, c.at)
	if !j.ownsTried {
		j.Tried, j.ownsTried = slices.Clone(j.Tried), true
	}
	j.Tried = append(j.Tried, try)
	if len(j.Tried) == 2*triedKept {
		j.Tried = slices.Delete(j.Tried, 0, triedKept)
	}
	if try.Took > j.Longest.Took {
		j.Longest = try
	}
	if try.PeakMemory > j.Largest.PeakMemory {
		j.Largest = try
	}
	if try.Kills > 0 {
		j.Counts.Killed++
	}
}

// interrupted reports whether the end of a process is not its own doing.
func interrupted(p *api.Process) bool {
	switch o := &p.Observed; o.State {
	case api.StateExited:
		return o.Signalled && p.Desired != api.DesiredRun // otherwise the signal was for its time limit
	case api.StateFailed:
		return !o.Started.IsZero() || p.Desired != api.DesiredRun // the engine has lost it, or it never started
	}
	return true
}

// runAgain lets a task wait for another process.
func (j *Job) runAgain(a Again) {
	j.ownLists()
	j.Again = slices.Insert(j.Again, j.due(a.At), a)
}

// failTask records that a task gets no other try, and stops the job if that is too much.
func (c *change) failTask(j *Job, p *api.Process, unknown bool) {
	j.ownLists()
	j.Failed.Add(p.Run.Index)
	j.Counts.Failed++
	if len(j.Failures) < failuresMax {
		f := failureOf(p, unknown)
		if !c.older().triesAreUnrecorded() {
			f.Node = c.NodeName(p.Node)
		}
		j.Failures = append(slices.Clip(j.Failures), f)
	}
	switch most := j.Spec.MaxFailed; {
	case most != nil && j.Counts.Failed > *most:
		c.stopJob(j.ID, api.JobFailed, fmt.Sprintf("maxFailed is %d, and %s", *most, j.failure()))
	case len(j.Failed) > gapsMax:
		c.stopJob(j.ID, api.JobFailed, fmt.Sprintf(
			"its failed tasks form more than %d ranges; slipway jobs retry runs them and the rest: %s", gapsMax, j.failure()))
	}
}

func failureOf(p *api.Process, unknown bool) api.TaskFailure {
	o := &p.Observed
	f := api.TaskFailure{Task: p.Run.Index, Try: p.Run.Task.Try, Process: p.ID, Unknown: unknown, Message: o.Message}
	if unknown {
		f.Message = "its result is unknown: " + cmp.Or(p.Reason, o.Message)
	} else if o.State == api.StateExited {
		f.Exit = new(o.ExitCode)
	}
	f.Message = cutMessage(f.Message)
	lines := o.Lines.All()
	for _, line := range lines[max(0, len(lines)-failureLines):] {
		f.Lines = append(f.Lines, strings.Clone(strings.ToValidUTF8(line[:min(len(line), failureLineMax)], "")))
	}
	return f
}

// failure describes the failed tasks of a job; there must be one.
func (j *Job) failure() string {
	first := j.Failures[0]
	if j.Spec.Tasks == 1 {
		return first.Message
	}
	return fmt.Sprintf("%d of %d tasks failed; task %d: %s", j.Counts.Failed, j.Spec.Tasks, first.Task, first.Message)
}

// drainTasks sets until when the tasks of a node may go on, when its drain begins or ends. Those that could not run
// again may go on to their end.
func (c *change) drainTasks(n *api.Node) {
	for _, p := range slices.Collect(c.TransientOn(n.ID)) {
		j, ok := c.Job(p.Job())
		if !ok || j.Spec.AtMostOnce {
			continue
		}
		next := *p
		next.Run = new(*p.Run)
		next.Run.Task = new(*p.Run.Task)
		next.Run.Task.Leave = time.Time{}
		if n.Draining {
			next.Run.Task.Leave = c.at.Add(j.Spec.Drain)
		}
		c.replaceProcess(p, &next)
	}
}
