package containerd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	tasks "github.com/containerd/containerd/api/services/tasks/v1"
	"github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/errdefs"
	"github.com/containerd/errdefs/pkg/errgrpc"

	"slipway/api"
	"slipway/runtime"
)

// The engine's own labels. Callers never see them.
const (
	labelOurs  = "slipway.internal/"
	labelImage = labelOurs + "image"
	labelLog   = labelOurs + "log"
)

// Start runs the main process.
func (e *Engine) Start(ctx context.Context, id api.ProcessID) (int, error) {
	p, err := e.process(ctx, id)
	if err != nil {
		return 0, err
	}
	if p.Status != task.Status_CREATED {
		return 0, api.Errorf(api.CodeConflict, "container %s is %s already", id, strings.ToLower(p.Status.String()))
	}
	r, err := e.client.TaskService().Start(ctx, &tasks.StartRequest{ContainerID: string(id)})
	if errdefs.IsUnavailable(errgrpc.ToNative(err)) { // the daemon may have passed the request on before it failed
		if p, ok := e.askShim(ctx, id); ok && p.Status != task.Status_CREATED {
			return int(p.Pid), nil
		}
	}
	if err != nil {
		return 0, startError(id, errgrpc.ToNative(err))
	}
	return int(r.Pid), nil
}

// neverRuns are parts of error messages of runc and crun about containers that can never run.
var neverRuns = []string{
	"executable file not found", "no such file or directory", "permission denied", "exec format error", "not a directory",
	"is a directory", "file exists", "not a regular file",
}

// startError explains to a user why a process could not be started.
func startError(id api.ProcessID, err error) error {
	text := strings.ToLower(err.Error())
	known := errdefs.IsUnavailable(err) || errdefs.IsNotFound(err) || errors.Is(err, context.Canceled)
	switch {
	case known:
	case strings.Contains(text, "paused container"):
		return api.Errorf(api.CodeConflict, "container %s is frozen for a moment; try again", id)
	case strings.Contains(text, "/proc/sys/"):
		return api.Errorf(api.CodeInvalid, "container %s: the kernel refuses one of its sysctls: %s", id, reasonOf(err))
	case slices.ContainsFunc(neverRuns, func(sign string) bool { return strings.Contains(text, sign) }):
		return api.Errorf(api.CodeInvalid, "container %s: the command cannot be run: %s", id, reasonOf(err)).
			Because(api.ReasonCannotRun)
	}
	return fmt.Errorf("container %s: %w", id, classify(err))
}

// reasonOf returns the part of an error of runc that says what is wrong with the command.
func reasonOf(err error) string {
	text := err.Error()
	if _, reason, ok := strings.Cut(text, "unable to start container process: "); ok {
		text = strings.TrimSuffix(reason, ": unknown")
	}
	return text
}

// EndOutput deletes the task of a container that has ended. Until then the shim holds the pipes open; afterwards the
// log writer reads to their end.
func (e *Engine) EndOutput(ctx context.Context, id api.ProcessID) error {
	e.mu.Lock()
	attached, done := e.attached[id] != nil, e.taskless[id]
	e.mu.Unlock()
	if attached || done {
		return nil // the attached client reads to the end, or drain does
	}
	p, err := e.process(ctx, id)
	switch {
	case err != nil:
		return err
	case p.Status != task.Status_STOPPED:
		return api.Errorf(api.CodeConflict, "container %s is %s, and may write more", id, strings.ToLower(p.Status.String()))
	case filepath.Dir(filepath.Dir(p.Stdout)) == e.pipes():
		return ended(id) // it ended while no agent was running to read its output
	}
	if _, err := e.client.TaskService().Delete(ctx, &tasks.DeleteTaskRequest{ContainerID: string(id)}); err != nil {
		return fmt.Errorf("end the output of container %s: %w", id, classify(errgrpc.ToNative(err)))
	}
	e.mu.Lock()
	e.taskless[id] = true
	e.mu.Unlock()
	return nil
}

// Remove kills all processes and removes the container with everything but its log. Concurrent calls for the same
// container share one removal.
func (e *Engine) Remove(ctx context.Context, id api.ProcessID) error {
	if err := runtime.CheckID(id); err != nil {
		return err
	}
	_, err := e.removals.Do(ctx, string(id), func(ctx context.Context) (struct{}, error) {
		return struct{}{}, e.remove(ctx, id)
	})
	return err
}

func (e *Engine) remove(ctx context.Context, id api.ProcessID) error {
	ctx = leases.WithLease(ctx, todaysLease()) // so that it forgets the snapshot
	ct, err := e.client.LoadContainer(ctx, string(id))
	switch {
	case err == nil:
		if err := e.removeTask(ctx, ct); err != nil {
			return fmt.Errorf("remove task of container %s: %w", id, classify(err))
		}
		e.detach(ctx, id)
		err = e.deleteContainer(ctx, ct)
	case errdefs.IsNotFound(err):
		if err := e.removeTaskless(ctx, id); err != nil {
			return fmt.Errorf("remove container %s: %w", id, err)
		}
		// Left by a Create that was interrupted before it created the container.
		err = e.client.SnapshotService(snapshotter).Remove(ctx, string(id))
	}
	if err := ignoreNotFound(err); err != nil {
		return fmt.Errorf("remove container %s: %w", id, classify(err))
	}
	if err := e.dropExit(ctx, id); err != nil {
		return err
	}
	e.mu.Lock()
	delete(e.ooms, id)
	delete(e.taskless, id)
	e.mu.Unlock()
	if err := errors.Join(e.unstage(id), e.unmountFiles(id), os.RemoveAll(e.dirOf(id))); err != nil {
		return fmt.Errorf("remove files of container %s: %w", id, err)
	}
	return nil
}

// deleteContainer deletes a container in which nothing runs. On a full disk the daemon cannot note that, and it may be
// this container that has filled it. So after a failure, its files go before a second try.
func (e *Engine) deleteContainer(ctx context.Context, ct client.Container) error {
	err := ct.Delete(ctx, client.WithSnapshotCleanup)
	if ignoreNotFound(err) == nil || e.emptyLayer(ctx, api.ProcessID(ct.ID())) != nil {
		return err
	}
	return ct.Delete(ctx, client.WithSnapshotCleanup)
}

// shimAnswer is how long a shim may take to end what runs in its container.
const shimAnswer = 12 * time.Second

// removeTask ends the task of a container. If the shim dies meanwhile, the call fails and the daemon cleans up. So
// there is a second try. A shim that does not answer is killed before that.
func (e *Engine) removeTask(ctx context.Context, ct client.Container) (err error) {
	e.mu.Lock()
	gone := e.taskless[api.ProcessID(ct.ID())]
	e.mu.Unlock()
	if gone {
		return nil
	}
	for range 2 {
		answer, cancel := context.WithTimeout(ctx, shimAnswer)
		var t client.Task
		if t, err = ct.Task(answer, nil); err == nil {
			err = deleteTask(answer, t)
		}
		// The daemon may give up first. Its answer has no code for that.
		hangs := err != nil && (answer.Err() != nil || strings.Contains(err.Error(), context.DeadlineExceeded.Error()))
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if errdefs.IsNotFound(err) {
			return e.removeTaskless(ctx, api.ProcessID(ct.ID()))
		}
		if hangs {
			if err := e.Ping(ctx); err != nil { // then the shim is not to blame
				return err
			}
			if err := e.reapShim(ctx, api.ProcessID(ct.ID())); err != nil {
				return err
			}
		}
	}
	return err
}

// deleteTask kills what runs in a container, and deletes its task. If the main process has ended, nothing else runs: it
// was the first of its PID namespace, so the kernel has killed the others. Then there is no need to start a runc that
// looks for them.
func deleteTask(ctx context.Context, t client.Task) error {
	var before []client.ProcessDeleteOpts
	if s, err := t.Status(ctx); err != nil || s.Status != client.Stopped {
		before = append(before, client.WithProcessKill)
	}
	_, err := t.Delete(ctx, before...)
	return err
}

// removeTaskless removes what is left of a task that the daemon no longer has.
func (e *Engine) removeTaskless(ctx context.Context, id api.ProcessID) error {
	if err := e.reapShim(ctx, id); err != nil {
		return err
	}
	if err := e.cgroup(id).remove(ctx); err != nil {
		return err
	}
	if err := os.Remove(e.shimSocket(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("socket of the shim: %w", err)
	}
	return e.removeBundle(id)
}

// Inspect returns one container.
func (e *Engine) Inspect(ctx context.Context, id api.ProcessID) (runtime.Container, error) {
	ct, err := e.client.ContainerService().Get(ctx, string(id))
	if err != nil {
		return runtime.Container{}, fmt.Errorf("container %s: %w", id, classify(err))
	}
	return e.look(ctx, ct)
}

// List returns every container of the namespace.
func (e *Engine) List(ctx context.Context) ([]runtime.Container, error) {
	list, err := e.client.ContainerService().List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", classify(err))
	}
	r, err := e.client.TaskService().List(ctx, &tasks.ListTasksRequest{})
	if err != nil {
		return nil, fmt.Errorf("list tasks: %w", classify(errgrpc.ToNative(err)))
	}
	processes := map[string]*task.Process{}
	for _, p := range r.Tasks {
		processes[p.ID] = p
	}
	out := make([]runtime.Container, 0, len(list))
	for _, ct := range list {
		if p := processes[ct.ID]; p != nil {
			out = append(out, e.describe(ct, p))
			continue
		}
		// The daemon's list omits tasks whose shim does not respond in time. So those are queried one by one, for a
		// definite answer.
		c, err := e.look(ctx, ct)
		switch {
		case err == nil:
			out = append(out, c)
		case api.CodeOf(err) != api.CodeNotFound: // removed meanwhile
			return nil, err
		}
	}
	slices.SortFunc(out, func(a, b runtime.Container) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return out, nil
}

// look returns the state of a container as its shim reports it. A container without a shim is lost, unless it was
// removed meanwhile.
func (e *Engine) look(ctx context.Context, ct containers.Container) (runtime.Container, error) {
	p, err := e.process(ctx, api.ProcessID(ct.ID))
	if api.CodeOf(err) == api.CodeNotFound {
		_, err = e.client.ContainerService().Get(ctx, ct.ID)
		err = classify(err)
	}
	if err != nil {
		return runtime.Container{}, fmt.Errorf("container %s: %w", ct.ID, err)
	}
	return e.describe(ct, p), nil
}

// describe converts the state of a container. One without a task never got one or lost it: its process is gone and its
// exit was not observed.
func (e *Engine) describe(ct containers.Container, p *task.Process) runtime.Container {
	c := runtime.Container{ID: api.ProcessID(ct.ID), Image: ct.Labels[labelImage], Labels: map[string]string{}}
	for k, v := range ct.Labels {
		if !strings.HasPrefix(k, labelOurs) {
			c.Labels[k] = v
		}
	}
	if p == nil {
		c.State, c.ExitCode = runtime.ContainerLost, runtime.ExitLost
		return c
	}
	switch p.Status {
	case task.Status_CREATED:
		c.State = runtime.ContainerCreated
	case task.Status_STOPPED:
		c.State, c.ExitCode, c.ExitedAt = runtime.ContainerExited, int(p.ExitStatus), p.ExitedAt.AsTime()
		c.OOM, c.NodeOOM = e.wasOOM(c.ID, c.ExitCode)
	default:
		c.State, c.Pid = runtime.ContainerRunning, int(p.Pid)
	}
	c.PeakMemory = e.cgroup(c.ID).peak()
	return c
}

// process returns the main process of a container.
func (e *Engine) process(ctx context.Context, id api.ProcessID) (*task.Process, error) {
	r, err := e.client.TaskService().Get(ctx, &tasks.GetRequest{ContainerID: string(id)})
	if err != nil {
		return nil, fmt.Errorf("container %s: %w", id, classify(errgrpc.ToNative(err)))
	}
	return r.Process, nil
}
