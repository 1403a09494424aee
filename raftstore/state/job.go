package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/ranges"
	"slipway/raftstore/state/table"
)

// CreateJob stores a job, and the build of its image if it has one. It returns the ID: that of the job with the same
// key, if there is one.
type CreateJob struct {
	Job   Job
	Build *api.Build `json:",omitempty"`
}

// StopJob stops the processes of a job, which then ends with a result.
type StopJob struct {
	Job    api.JobID
	Result api.JobStatus
	Cause  string
}

// RetryJob gives new tries to the tasks of an ended job that have not succeeded. It also reopens the jobs that were
// skipped for it.
type RetryJob struct{ Job api.JobID }

// NoteJobs records why the tasks of jobs wait.
type NoteJobs struct{ Waits []JobNote }

// JobNote says why the tasks of a job wait.
type JobNote struct {
	Job  api.JobID
	Wait api.JobWait
}

// DropJobs removes jobs that have ended.
type DropJobs struct{ Jobs []api.JobID }

// Type names of the commands in the log.
func (CreateJob) Type() string { return "create_job" }
func (StopJob) Type() string   { return "stop_job" }
func (RetryJob) Type() string  { return "retry_job" }
func (NoteJobs) Type() string  { return "note_jobs" }
func (DropJobs) Type() string  { return "drop_jobs" }

// OpenJobsMax is how many jobs of an app can wait or run.
const OpenJobsMax = 1000

// NewJob returns a job whose tasks run as a service.
func NewJob(id api.JobID, app api.AppName, spec api.JobSpec, service *api.ServiceSpec) Job {
	runs := *service
	runs.Batch, runs.Agent, runs.HostPorts, runs.Spreads = true, false, nil, nil
	runs.Constraints = slices.DeleteFunc(slices.Clone(runs.Constraints), func(c api.Constraint) bool {
		return c.Operator == api.DistinctHosts || c.Operator == api.DistinctProperty // these keep copies apart
	})
	runs.Pool = cmp.Or(spec.Pool, runs.Pool)
	if spec.CPU > 0 {
		runs.Scale.Ask.CPU, runs.Scale.CPULimit = spec.CPU, 0
	}
	if spec.Memory > 0 {
		runs.Scale.Ask.Memory, runs.Scale.MemoryLimit = spec.Memory, 0
	}
	if runs.LendsVolumes() {
		runs.Scale.Ask.Disk = 0 // the copies reserve it
	}
	if spec.GPUs > 0 {
		runs.Devices = slices.Clone(runs.Devices)
		if i := slices.IndexFunc(runs.Devices, func(d api.DeviceAsk) bool { return d.Kind == "gpu" }); i >= 0 {
			runs.Devices[i].Count = spec.GPUs
		} else {
			runs.Devices = append(runs.Devices, api.DeviceAsk{Kind: "gpu", Count: spec.GPUs})
		}
	}
	return Job{ID: id, App: app, Spec: spec.Filled(), Runs: runs}
}

// OwnService returns the name under which the tasks of a job with its own build run. No service has it.
func OwnService(id api.JobID) api.ServiceName {
	return api.ServiceName("job-" + strings.ToLower(string(id[1:])))
}

// JobSpec returns a job as a release describes it, with its service.
func (v *View) JobSpec(release api.ReleaseID, name api.JobName) (api.JobSpec, *api.ServiceSpec, bool) {
	if r, ok := v.Release(release); ok {
		for _, spec := range r.Jobs {
			if service, ok := v.Spec(release, spec.Service); ok && spec.Name == name {
				return spec, service, true
			}
		}
	}
	return api.JobSpec{}, nil, false
}

func (cmd CreateJob) apply(c *change) *api.Error {
	j := cmd.Job
	if known, ok := c.JobByKey(j.App, j.Key); ok {
		c.value = string(known.ID)
		return nil
	}
	if _, ok := c.Job(j.ID); ok {
		return api.Errorf(api.CodeConflict, "job %s exists already", j.ID)
	}
	if j.Spec.Tasks < 1 || j.Spec.Tasks > api.TasksMax {
		return api.Errorf(api.CodeInvalid, "a job has 1 to %d tasks, not %d", api.TasksMax, j.Spec.Tasks)
	}
	if cmd.Build != nil {
		if err := (CreateBuild{Build: *cmd.Build}).apply(c); err != nil {
			return err
		}
	}
	j.Blocked = j.After != ""
	if err := c.openJob(&j); err != nil {
		return err
	}
	j.Created, j.Sequence, j.Todo = c.at, c.nextSequence(), ranges.Below(j.Spec.Tasks)
	c.saveJob(j)
	c.value = string(j.ID)
	c.event("job.created", j.App, string(j.ID), string(j.Spec.Name))
	return nil
}

// openJob lets a job wait for its tasks to start, or returns why it could never run. It writes only to j.
func (c *change) openJob(j *Job) *api.Error {
	a, err := c.app(j.App)
	if err != nil {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	// The caller may have checked this just before a move took the app. The job would then write to the old database.
	if err := c.AppRefusal(api.OpJob, a.Name); err != nil {
		return err
	}
	if p := a.Pipeline; j.Build != "" && p != nil && (p.From != "" || p.Approval || p.Freeze.Holds(c.at)) {
		return api.Errorf(api.CodeConflict, "app %s has gates, which new code must pass; "+
			"add the job to the manifest and deploy it, or run it in another app", a.Name)
	}
	if _, ok := c.Queue(j.Spec.Queue); !ok {
		return api.NotFoundSee("queue", string(j.Spec.Queue), table.Keys(c.queues), "slipway jobs queues")
	}
	_, released := c.Release(j.Release)
	if b, built := c.Build(j.Build); j.Release != "" && !released || j.Build != "" && (!built || b.Failure != "") {
		return api.Errorf(api.CodeConflict, "job %s has no image or release any more; start another: slipway jobs run", j.ID)
	}
	if err := cmp.Or(c.checkTeamAllows(j), c.checkOpenJobs(j.App), c.checkAfter(j)); err != nil {
		return err
	}
	j.Status, j.Opened, j.Moved = api.JobWaiting, c.at, c.at
	return nil
}

// checkTeamAllows returns an error if the team of a job may not have its pool, its privileges or its directories.
func (c *change) checkTeamAllows(j *Job) *api.Error {
	t := c.TeamOf(j.App)
	if t == nil {
		return nil
	}
	a, _ := c.App(j.App)
	had := specIn(c.servicesIn(a.Release), j.Runs.Name)
	if r, ok := c.Release(j.Release); ok && j.Build == "" { // it may be older than the limits
		if err := checkAccess(t, r, &j.Runs, had); err != nil {
			return err
		}
	}
	return checkPool(t, &j.Runs, had)
}

func (c *change) checkOpenJobs(app api.AppName) *api.Error {
	n := 0
	for j := range c.JobsOpen() {
		if j.App == app {
			n++
		}
	}
	if n < OpenJobsMax {
		return nil
	}
	return api.Errorf(api.CodeExhausted,
		"app %q has %d jobs that have not ended, which is the limit; use one job with many tasks: --tasks", app, n)
}

func (cmd StopJob) apply(c *change) *api.Error {
	j, ok := c.Job(cmd.Job)
	switch {
	case !ok:
		return api.NotFound("job", string(cmd.Job), nil)
	case j.Status.Ended():
		return api.Errorf(api.CodeConflict, "job %s has ended already: %s", j.ID, j.Status)
	}
	c.stopJob(j.ID, cmd.Result, cmd.Cause)
	return nil
}

// stopJob stops the processes of a job. It ends with the last of them.
func (c *change) stopJob(id api.JobID, result api.JobStatus, cause string) {
	j := c.ownJob(id)
	if !j.Active() {
		return
	}
	j.Status, j.Result, j.Cause, j.Wait = api.JobStopping, result, cutMessage(cause), api.JobWait{}
	var stop SetDesired
	for p := range c.TasksOf(j) {
		stop.Moves = append(stop.Moves,
			DesiredMove{Process: p.ID, Desired: api.DesiredStop, Cause: api.StopObsolete, Reason: "its job stops"})
	}
	stop.apply(c)
	if b, ok := c.Build(j.Build); ok && !b.Status.Ended() {
		if p, ok := c.Process(b.Process); ok && p.Live() {
			c.retire(p, api.StopObsolete, "cancelled with job "+string(id))
		} else if !ok {
			c.CancelBuild(b.ID, "cancelled with job "+string(id)).apply(c)
		}
	}
	c.event("job.stopping", j.App, string(id), cause)
	c.settleJob(j)
}

// stopJobs stops the jobs that match.
func (c *change) stopJobs(cause string, match func(*Job) bool) {
	for _, j := range slices.Collect(c.JobsOpen()) {
		if match(j) {
			c.stopJob(j.ID, api.JobCancelled, cause)
		}
	}
}

// settleJob ends a job that the change owns if nothing is left to do, and tells the jobs after it.
func (c *change) settleJob(j *Job) {
	if j.Counts.Running > 0 || j.Active() && j.Waiting() > 0 {
		return
	}
	switch {
	case j.Counts.Succeeded == j.Spec.Tasks:
		j.Status, j.Cause = api.JobSucceeded, ""
	case j.Result != "":
		j.Status = j.Result
	default:
		j.Status, j.Cause = api.JobFailed, j.failure()
	}
	j.Ended, j.Result, j.Wait = c.at, "", api.JobWait{}
	j.Stranded = nil
	c.indexJob(j, true)
	c.event("job."+string(j.Status), j.App, string(j.ID), j.Cause)
	c.tellSuccessors(j)
}

func (cmd RetryJob) apply(c *change) *api.Error {
	j, ok := c.Job(cmd.Job)
	switch {
	case !ok:
		return api.NotFound("job", string(cmd.Job), nil)
	case !j.Status.Ended() || j.Status == api.JobSucceeded:
		return api.Errorf(api.CodeConflict, "job %s is %s; only one that has ended without success can be retried", j.ID,
			j.Status)
	}
	if err := c.retryJob(j); err != nil || c.older().skippedJobsStaySkipped() {
		return err
	}
	c.retrySuccessors(j)
	return nil
}

// retryJob opens a job that has ended. If it returns an error, it has changed nothing.
func (c *change) retryJob(j *Job) *api.Error {
	next := *j
	if err := c.openJob(&next); err != nil {
		return err
	}
	next.Todo, next.Again, next.Failed, next.Failures = c.unfinished(j), nil, nil, nil
	next.Counts.Failed, next.Cause, next.Ended = 0, "", time.Time{}
	c.saveJob(next)
	c.event("job.retried", j.App, string(j.ID), "")
	return nil
}

func (cmd NoteJobs) apply(c *change) *api.Error {
	for _, n := range cmd.Waits {
		if j, ok := c.Job(n.Job); ok && j.Active() {
			c.ownJob(n.Job).Wait = n.Wait
		}
	}
	return nil
}

func (cmd DropJobs) apply(c *change) *api.Error {
	for _, id := range cmd.Jobs {
		if j, ok := c.Job(id); ok && j.Status.Ended() {
			c.eraseJob(j)
		}
	}
	return nil
}

// startTimedJob creates the job of a run of a timer. If it cannot, it returns why.
func (c *change) startTimedJob(cmd RunTimer) *api.Error {
	t, ok := c.TimerSpec(cmd.Release, cmd.Timer)
	if !ok {
		return api.NotFound("timer", string(cmd.Timer), nil)
	}
	spec, service, ok := c.JobSpec(cmd.Release, t.Job)
	if !ok {
		return api.NotFound("job", string(t.Job), nil)
	}
	j := NewJob(cmd.Job, cmd.App, spec, service)
	j.Release, j.Timer, j.Author = cmd.Release, t.Name, c.actor
	if err := (CreateJob{Job: j}).apply(c); err != nil || !cmd.Replace {
		return err
	}
	c.stopJobs("the next run of timer "+string(t.Name)+" replaces it",
		func(old *Job) bool { return old.App == j.App && old.Timer == t.Name && old.ID != j.ID })
	return nil
}
