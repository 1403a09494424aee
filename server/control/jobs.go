package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/capacity/jobs"
)

// jobWaitMax is the longest that a call waits for the end of a job.
const jobWaitMax = 10 * time.Second

// ListJobs lists the jobs of an app, newest first.
func (s *Server) ListJobs(ctx context.Context, r *pb.AppRequest) ([]api.JobInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	out := []api.JobInfo{}
	for j := range v.Jobs(a.Name) {
		out = append(out, jobInfo(v, j))
	}
	return out, nil
}

// GetJob describes a job, perhaps after a wait for its end.
func (s *Server) GetJob(ctx context.Context, r *pb.GetJobRequest) (*api.JobInfo, error) {
	v, a, j, err := s.readJob(ctx, r.GetApp(), r.GetId())
	if err != nil {
		return nil, err
	}
	if r.GetWaitMs() > 0 {
		most := time.Duration(min(r.GetWaitMs(), jobWaitMax.Milliseconds())) * time.Millisecond
		wait, cancel := context.WithTimeout(ctx, most)
		defer cancel()
		err := s.follow(wait, v, func(next *state.View) (_ bool, err error) {
			v = next
			j, err = findJob(v, a, string(j.ID))
			return err == nil && !j.Status.Ended(), err
		})
		if j == nil || err != nil && wait.Err() == nil {
			return nil, err
		}
	}
	info := jobInfo(v, j)
	if r.GetWaitMs() <= 0 || j.Status.Ended() {
		info.SucceededTasks, info.FailedTasks, info.Failures = v.SucceededTasks(j).String(), j.Failed.String(), j.Failures
		info.Estimate = jobs.Estimate(v, j, s.cfg.Now())
		err = s.describeWork(ctx, v, j, &info)
	}
	return document(info, err)
}

// runningShown limits the tries that run in the description of a job.
const runningShown = 100

// describeWork adds what a job runs, and where and how its tasks ran. A command that a caller gave may have secrets.
func (s *Server) describeWork(ctx context.Context, v *state.View, j *state.Job, info *api.JobInfo) error {
	info.Tried, info.Longest, info.Largest = slices.Clone(j.Tried), j.Longest, j.Largest
	for p := range v.TasksOf(j) {
		if len(info.Tried) < len(j.Tried)+runningShown {
			info.Tried = append(info.Tried, v.TryOf(p, api.TaskRunning, s.cfg.Now()))
		}
	}
	given, err := s.secrets.Job(j)
	if err != nil {
		return err
	}
	info.Given, info.Command = slices.Sorted(maps.Keys(given.Env)), s.manifestCommands(v, j.Release)[j.Runs.Name]
	switch {
	case len(given.Command) == 0:
	case s.cfg.Callers.CanExec(ctx, j.App):
		info.Command = strings.Join(given.Command, " ")
	default:
		info.Command = given.Command[0] + " (a deployer can see the arguments)"
	}
	return nil
}

// CancelJob stops a job.
func (s *Server) CancelJob(ctx context.Context, r *pb.ObjectRequest) (*api.JobInfo, error) {
	_, a, j, err := s.readJob(ctx, r.GetApp(), r.GetId())
	if err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	return s.changeJob(ctx, req, a, j.ID,
		state.StopJob{Job: j.ID, Result: api.JobCancelled, Cause: "cancelled by " + req.actor})
}

// RetryJob runs the tasks of a job again that have not succeeded.
func (s *Server) RetryJob(ctx context.Context, r *pb.ObjectRequest) (*api.JobInfo, error) {
	v, a, j, err := s.readJob(ctx, r.GetApp(), r.GetId())
	if err != nil {
		return nil, err
	}
	if gone := removedResource(v, a, j); gone != "" && j.Status.Ended() && j.Status != api.JobSucceeded {
		return nil, api.Errorf(api.CodeConflict, "job %s uses resource %s, which app %s no longer runs; a retry keeps the "+
			"job's release, so start a new job instead: slipway jobs run", j.ID, gone, a.Name)
	}
	return s.changeJob(ctx, s.request(ctx, r.GetRequestId()), a, j.ID, state.RetryJob{Job: j.ID})
}

// removedResource returns a resource that a job links to or depends on, and that a later release has removed, or ""
// if there is none. A removed resource that still runs for other work does not count, because the job would keep it.
func removedResource(v *state.View, a *api.App, j *state.Job) api.ResourceName {
	var used []api.ServiceName
	for _, link := range j.Runs.Resources {
		used = append(used, j.Runs.LinkedService(link))
	}
	for _, d := range j.Runs.DependsOn {
		used = append(used, d.Service)
	}
	for _, name := range used {
		spec, had := v.Spec(j.Release, name)
		_, has := v.Spec(v.TargetRelease(a), name)
		service, known := v.Service(api.ServiceKey{App: a.Name, Service: name})
		runs := known && slices.ContainsFunc(service.Want, func(w api.Want) bool { return w.Count > 0 })
		if had && spec.Resource != "" && !has && !runs {
			return spec.ResourceName()
		}
	}
	return ""
}

// changeJob proposes a command, and describes its job then. id is "" if the command returns it.
func (s *Server) changeJob(
	ctx context.Context, req request, a *api.App, id api.JobID, cmd state.Command,
) (*api.JobInfo, error) {
	res, err := s.propose(ctx, req, "job", cmd)
	if err != nil {
		return nil, err
	}
	v := s.cfg.Store.View()
	j, err := findJob(v, a, cmp.Or(string(id), res.Value))
	if err != nil {
		return nil, err
	}
	return new(jobInfo(v, j)), nil
}

func (s *Server) readJob(ctx context.Context, app, id string) (*state.View, *api.App, *state.Job, error) {
	v, a, err := s.readApp(ctx, app)
	if err != nil {
		return nil, nil, nil, err
	}
	j, err := findJob(v, a, id)
	return v, a, j, err
}

// findJob returns a job of an app by its ID, or the newest with a name.
func findJob(v *state.View, a *api.App, id string) (*state.Job, error) {
	if j, ok := v.Job(api.JobID(id)); ok && j.App == a.Name {
		return j, nil
	}
	var known []string
	for j := range v.Jobs(a.Name) {
		if string(j.Spec.Name) == id {
			return j, nil
		}
		known = append(known, string(j.ID))
	}
	return nil, api.NotFoundSee("job", id, known, "slipway jobs -a "+string(a.Name))
}

func jobInfo(v *state.View, j *state.Job) api.JobInfo {
	n := j.Counts
	info := api.JobInfo{
		ID: j.ID, App: j.App, JobSpec: j.Spec, Status: j.Status, Cause: j.Cause, Wait: j.Wait, Release: j.Release,
		Build: j.Build, Image: j.Runs.Image, Author: j.Author, Timer: j.Timer, After: j.After, Key: j.Key,
		AlsoAfter: j.AlsoAfter,
		Sequence:  j.Sequence,
		Created:   j.Created, Started: j.Started, Ended: j.Ended, Succeeded: n.Succeeded, Failed: n.Failed,
		Running: n.Running, Waiting: j.Waiting(), Retried: n.Retried, Interrupted: n.Interrupted, Killed: n.Killed,
	}
	info.CPU, info.Memory, info.Pool = j.Runs.Scale.Ask.CPU, j.Runs.Scale.Ask.Memory, j.Runs.PoolName()
	if b, ok := v.Build(j.Build); ok && j.Active() && buildWaitingReason(v, b) != "" {
		info.Wait.Text = fmt.Sprintf("build %s waits for a node: %s", b.ID, buildWaitingReason(v, b))
	}
	if b, ok := v.Build(j.Build); ok && b.Options.Job == j.ID && b.Unconfirmed() {
		info.Warnings = []string{"the job's image may be out of date, because only the mirror answered for its tag"}
	}
	return info
}

// job explains a job, newest cause first.
func (w *whyBuilder) job(j *state.Job) {
	info := jobInfo(w.view, j)
	say := func(at time.Time, format string, args ...any) {
		w.Causes = append(w.Causes, api.Cause{At: at, Object: string(j.ID), Text: fmt.Sprintf(format, args...)})
	}
	w.Status = string(j.Status)
	if info.Wait.Kind != "" {
		say(time.Time{}, "%d of %d tasks wait: %s", info.Waiting, info.Tasks, info.Wait.Text)
	}
	if j.Cause != "" {
		say(j.Ended, "%s", j.Cause)
	}
	if !j.Started.IsZero() {
		say(j.Started, "started; %d of %d tasks have succeeded", info.Succeeded, info.Tasks)
	}
	if j.Timer != "" {
		say(j.Created, "created by timer %s", j.Timer)
	} else {
		say(j.Created, "created by %s", j.Author)
	}
}

// ListQueues lists the queues of the rack.
func (s *Server) ListQueues(ctx context.Context, _ *pb.Empty) ([]api.QueueInfo, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	return v.Queues(), nil
}

// PutQueue creates a queue, or replaces its limits.
func (s *Server) PutQueue(ctx context.Context, r *pb.QueueRequest) error {
	q, err := pb.Unmarshal[api.Queue](r.GetQueue())
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "queue", state.PutQueue{Queue: q})
	}
	return err
}

// RemoveQueue removes a queue without jobs.
func (s *Server) RemoveQueue(ctx context.Context, r *pb.QueueRequest) error {
	q, err := pb.Unmarshal[api.Queue](r.GetQueue())
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "queue", state.RemoveQueue{Queue: q.Name})
	}
	return err
}
