package term

import (
	"context"
	"errors"
	"sync"

	"slipway/server/panics"
)

// Revive runs a loop of the leader, and starts it again with a back-off after each panic. The other loops and the API
// keep working meanwhile. Ending the server would not help, because the next leader would meet the same state.
func Revive(ctx context.Context, loop func(context.Context) error) error {
	for failures := 1; ; failures++ {
		err := panics.Run(ctx, "a background task of the leader", loop)
		if !errors.Is(err, panics.ErrRecovered) {
			return err
		}
		if !Sleep(ctx, again.After(failures)) {
			return context.Cause(ctx)
		}
	}
}

// Beside starts further loops beside the caller's own, each with Revive. The caller defers stop, which cancels them and
// waits for their end.
func Beside(ctx context.Context, loops ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, loop := range loops {
		running.Go(func() {
			_ = Revive(ctx, func(ctx context.Context) error { // it can only fail because ctx has ended
				loop(ctx)
				return nil
			})
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}
