package fake

import (
	"context"
	"time"

	"slipway/api"
	"slipway/runtime"
)

// Freeze only checks that a container runs: the programs of the fake are goroutines, and write to no volume.
func (e *Engine) Freeze(ctx context.Context, id api.ProcessID, _ time.Duration) (func() error, error) {
	c, err := e.Inspect(ctx, id)
	if err != nil {
		return nil, err
	}
	if c.State != runtime.ContainerRunning {
		return nil, api.Errorf(api.CodeNotFound, "container %s has no live process", id)
	}
	return func() error { return nil }, nil
}

// Thaw does nothing.
func (e *Engine) Thaw(api.ProcessID) error { return nil }
