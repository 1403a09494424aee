package containers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"slipway/api"
	"slipway/runtime"
)

const (
	// initMax is the time limit of an init container, postStartMax that of a postStart command.
	initMax      = 30 * time.Minute
	postStartMax = 5 * time.Minute
	// initPollMax is the longest interval between two checks of an init container.
	initPollMax = 250 * time.Millisecond
)

// InitOf returns the ID of the init container of a process, and of its log.
func InitOf(id api.ProcessID) api.ProcessID { return id + "-init" }

// Prepare runs the init container of a copy until it exits, with the copy's network and environment. A failed
// container stays until Remove, as evidence.
func (c *Engine) Prepare(ctx context.Context, a *api.Assignment) (end runtime.Container, why string, err error) {
	id := InitOf(a.Process)
	if err := c.createInit(ctx, a); err != nil {
		return end, "", err
	}
	if _, err := c.Runtime.Start(ctx, id); err != nil {
		return end, "", fmt.Errorf("start init container of process %s: %w", a.Process, err)
	}
	end, hangs, err := c.await(ctx, id)
	if err != nil {
		return end, "", fmt.Errorf("init container of process %s: %w", a.Process, err)
	}
	switch {
	case hangs:
		return end, fmt.Sprintf("the init container had not ended after %s and was killed", initMax), nil
	case end.ExitCode != 0:
		return end, fmt.Sprintf("the init container exited with code %d", end.ExitCode), nil
	}
	return end, "", c.Runtime.Remove(ctx, id)
}

// createInit creates the init container of a copy.
func (c *Engine) createInit(ctx context.Context, a *api.Assignment) (err error) {
	defer func() { err = errors.Join(err, c.unmountShares(a.Process)) }()
	if a.Spec.InitContainer.MountsVolumes() {
		if err := c.claimVolumes(ctx, a); err != nil {
			return err
		}
	}
	s, err := c.initSpec(ctx, a)
	if err != nil {
		return err
	}
	if err := c.Runtime.Remove(ctx, s.ID); err != nil { // left by an agent that was killed
		return fmt.Errorf("remove init container of process %s: %w", a.Process, err)
	}
	if err := c.Runtime.Create(ctx, s); err != nil {
		return fmt.Errorf("create init container of process %s: %w", a.Process, err)
	}
	if !a.Spec.InitContainer.MountsVolumes() {
		return nil
	}
	c.openVolumes(a)
	return c.takeOldFiles(a)
}

// claimVolumes makes the checks of Create for an init container, which uses the volumes before the main container does.
func (c *Engine) claimVolumes(ctx context.Context, a *api.Assignment) error {
	if data := c.exclusive(a); data != "" {
		if err := c.reservations.waitAndClaim(ctx, a.Process, data); err != nil {
			return err
		}
	}
	if err := c.awaitDonors(ctx, a); err != nil {
		return err
	}
	if err := c.expect(a); err != nil {
		return err
	}
	return c.expectNew(a)
}

// initMounts returns the volumes and the other directories of an init container.
func initMounts(spec *api.ServiceSpec) (volumes []api.Volume, others []api.Mount) {
	for _, m := range spec.InitContainer.Mounts {
		i := slices.IndexFunc(spec.Volumes, func(v api.Volume) bool { return v.Path == m.Volume })
		if i < 0 {
			others = append(others, m)
			continue
		}
		v := spec.Volumes[i]
		v.Path, v.ReadOnly = m.Path, m.ReadOnly
		volumes = append(volumes, v)
	}
	return volumes, others
}

// initSpec returns the spec of the init container: that of the service with another command, and perhaps another
// image.
func (c *Engine) initSpec(ctx context.Context, a *api.Assignment) (runtime.Spec, error) {
	own, as := a.Spec.InitContainer, *a
	as.Command, as.Grant, as.Spec.Files = a.Moments[api.MomentInit], nil, own.Files
	as.Spec.Volumes, as.Spec.Mounts = initMounts(&a.Spec)
	as.Spec.TTY = false
	if own.Image != "" {
		as.Spec.OwnEntrypoint, as.Spec.User, as.Spec.WorkDir = false, "", "" // they are written for the other image
		if as.Image = a.InitImage; as.Image.Digest == "" {
			return runtime.Spec{}, api.Errorf(api.CodeInvalid,
				"release %s has no image for the init container of service %s; build the app again", a.Release, a.Service)
		}
		if err := c.Pull(ctx, &as); err != nil {
			return runtime.Spec{}, err
		}
	}
	network, _, err := c.Networks.Add(ctx, a)
	if err != nil {
		return runtime.Spec{}, fmt.Errorf("network of process %s: %w", a.Process, err)
	}
	s, err := c.spec(ctx, &as)
	if err != nil {
		return s, err
	}
	s.ID, s.Network = InitOf(a.Process), network
	s.Log.Dir, err = c.Logs.Dir(s.ID, a.App, a.Service, a.Release)
	return s, err
}

// await waits until a container has exited. After initMax it kills the container and reports that it hangs.
func (c *Engine) await(ctx context.Context, id api.ProcessID) (found runtime.Container, hangs bool, err error) {
	deadline := time.Now().Add(initMax)
	for wait := 10 * time.Millisecond; ; wait = min(2*wait, initPollMax) {
		found, err = c.Runtime.Inspect(ctx, id)
		if err != nil || found.State == runtime.ContainerExited || found.State == runtime.ContainerLost {
			return found, hangs, err
		}
		if !hangs && time.Now().After(deadline) {
			hangs = true
			if err := c.Signal(ctx, id, syscall.SIGKILL); err != nil {
				return found, hangs, err
			}
		}
		select {
		case <-ctx.Done():
			return found, hangs, context.Cause(ctx)
		case <-time.After(wait):
		}
	}
}

// RunLifecycle runs the lifecycle command for m in the container of a process.
func (c *Engine) RunLifecycle(ctx context.Context, a *api.Assignment, m api.Moment) string {
	command, most := a.Moments[m], postStartMax
	if len(command) == 0 {
		return ""
	}
	if m == api.MomentPreStop {
		most = a.Spec.Grace
	}
	bounded, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	var said lastLine
	code, err := c.Runtime.Exec(bounded, a.Process,
		runtime.ExecSpec{Args: command, Streams: runtime.Streams{Stdout: &said, Stderr: &said}})
	if main, inspectErr := c.Runtime.Inspect(ctx, a.Process); inspectErr != nil || main.State != runtime.ContainerRunning {
		return "" // the main process has ended too, and its exit explains more
	}
	switch {
	case bounded.Err() != nil:
		return fmt.Sprintf("%s had not ended after %s", m, most)
	case err != nil:
		return fmt.Sprintf("%s cannot run: %v", m, err)
	case code != 0:
		return strings.TrimSuffix(fmt.Sprintf("%s exited with code %d: %s", m, code, said.String()), ": ")
	}
	return ""
}

// lastLine keeps the last line that was written to it, or the end of a long one.
type lastLine struct {
	mu   sync.Mutex
	text []byte
}

// Write implements io.Writer.
func (l *lastLine) Write(b []byte) (int, error) {
	const most = 500
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, b...)
	l.text = append([]byte(nil), l.text[max(0, len(l.text)-most):]...)
	return len(b), nil
}

// String returns the line.
func (l *lastLine) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := strings.TrimSpace(strings.ToValidUTF8(string(l.text), ""))
	return text[strings.LastIndexByte(text, '\n')+1:]
}
