package containers

import (
	"context"
	"fmt"

	"slipway/api"
)

// Discard removes only the container of a process that has served, so that Create can make a new one. Until Remove, the
// process keeps its address, its directories and all that it has claimed, even if Create fails.
func (c *Engine) Discard(ctx context.Context, a *api.Assignment) error {
	c.restarted.Store(a.Process, true)
	if err := c.Runtime.Remove(ctx, a.Process); err != nil {
		return fmt.Errorf("remove container of process %s: %w", a.Process, err)
	}
	return nil
}

// restarts reports whether Discard was called for a process.
func (c *Engine) restarts(id api.ProcessID) bool {
	_, ok := c.restarted.Load(id)
	return ok
}
