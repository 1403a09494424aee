package containers

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"syscall"

	"slipway/api"
	"slipway/runtime"
)

// terminalSize is the size of a terminal that nobody looks at.
var terminalSize = runtime.Size{Rows: 24, Cols: 80}

// setProcess sets how the main process of a container starts.
func setProcess(s *runtime.Spec, a *api.Assignment) {
	spec := &a.Spec
	s.Command, s.WorkDir, s.User, s.Ulimits, s.Sysctls = a.Command, spec.WorkDir, spec.User, spec.Ulimits, spec.Sysctls
	if spec.OwnEntrypoint {
		s.Entrypoint = append([]string{}, a.Moments[api.MomentEntrypoint]...)
	}
	if spec.Docker != "" {
		s.Defaults, s.Env = dockerEnvironment(a)
	}
	if u := spec.Security.RunAsUser; u != nil {
		s.User = fmt.Sprint(*u)
	}
	if g := spec.Security.RunAsGroup; g != nil {
		s.Group = fmt.Sprint(*g)
	}
	switch {
	case a.Run != nil:
		s.TTY, s.Attach, s.AwaitsFiles = a.Run.TTY, a.Run.Attached, a.Run.AwaitsFiles
		s.Size = runtime.Size{Rows: uint16(a.Run.Rows), Cols: uint16(a.Run.Cols)}
	case spec.TTY:
		s.TTY, s.Size = true, terminalSize
	}
}

// Hostname returns the host name of a process. A container of Docker keeps its name after a crash, and programs such as
// RabbitMQ store their data under it. So the name of such a copy depends only on its service and slot, and is also the
// same in a clone.
func Hostname(a *api.Assignment) string {
	if a.Spec.Hostname != "" || a.Spec.Docker == "" || a.Kind != api.KindService || a.Spec.Agent {
		return cmp.Or(a.Spec.Hostname, string(a.Process))
	}
	return fmt.Sprintf("h%.6x", sha256.Sum256(fmt.Appendf(nil, "%s/%d", a.Service, a.Slot)))
}

// dockerEnvironment returns the variables of a process that runs as under Docker. Those that its image may replace are
// HOSTNAME, and what the rack adds by itself: an image may well have its own APP or RELEASE.
func dockerEnvironment(a *api.Assignment) (defaults, own []string) {
	weak, strong := map[string]string{"HOSTNAME": Hostname(a)}, maps.Clone(a.Env)
	for _, name := range []string{"APP", "RACK", "RELEASE", "SERVICE", "BUILD", "PROCESS", "PORT"} {
		if value, ok := strong[name]; ok && !slices.Contains(a.Spec.Environment, name) {
			weak[name] = value
			delete(strong, name)
		}
	}
	return environ(weak), environ(strong)
}

// StopSignal returns the stop signal of the manifest, or else of the image. Databases shut down at once with it, while
// some wait for their clients on SIGTERM.
func (c *Engine) StopSignal(ctx context.Context, a *api.Assignment) syscall.Signal {
	info, _ := c.Runtime.Image(ctx, a.Image.Ref()) // an error: the image is gone, or this is a build
	return stopSignal(cmp.Or(a.Spec.StopSignal, info.StopSignal))
}

// stopSignal parses the name or number of a signal. If it is invalid, the result is SIGTERM.
func stopSignal(text string) syscall.Signal {
	if n, ok := api.ParseSignal(text); ok {
		return syscall.Signal(n)
	}
	return syscall.SIGTERM
}
