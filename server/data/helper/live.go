package helper

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
)

// Views returns the state.
type Views interface {
	View() *state.View
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
}

// WhileLive returns a context that ends with a process. The streams to a node without power would wait much longer.
func WhileLive(ctx context.Context, store Views, id api.ProcessID) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		for v, err := store.View(), error(nil); err == nil; v, err = store.Next(ctx, v.Index()) {
			if p, ok := v.Process(id); !ok || !p.Live() {
				return
			}
		}
	}()
	return ctx, func() { cancel(); <-done }
}
