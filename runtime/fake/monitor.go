package fake

import (
	"context"

	"slipway/api"
	"slipway/runtime"
)

// Ping returns the error of SetDown.
func (e *Engine) Ping(context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.down
}

// Exited returns the exit of a container, also while the daemon is unavailable.
func (e *Engine) Exited(_ context.Context, id api.ProcessID) (runtime.Event, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	c := e.containers[id]
	if c == nil || c.state != runtime.ContainerExited {
		return runtime.Event{}, false
	}
	return runtime.Event{Kind: runtime.EventExit, ID: id, At: c.exitedAt, ExitCode: c.exitCode}, true
}
