package runtime

import (
	"context"
	"errors"
	"time"

	"slipway/api"
)

// Monitor watches the engine itself.
type Monitor interface {
	// Ping returns an error if the engine does not work, whatever its containers do. After ErrHung, all calls that need
	// the engine fail with CodeUnavailable, including those in progress, until it answers again.
	Ping(ctx context.Context) error
	// Exited returns the exit of a container without asking the engine's daemon. It returns false if the container still
	// runs, or if that cannot be told.
	Exited(ctx context.Context, id api.ProcessID) (Event, bool)
}

// ErrHung means that the engine has not answered a Ping within HungAfter.
var ErrHung = errors.New("containerd does not answer")

// HungAfter is how long a trivial request may take. A machine that is only busy answers much sooner.
const HungAfter = 15 * time.Second

// WithPatience returns a context that is cancelled after a time in which this program was able to run. Unlike with a
// timeout, a pause of the whole machine counts as one second at most, so it is not mistaken for a hang of one part.
func WithPatience(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for left := limit; left > 0; left -= time.Second {
			select {
			case <-ctx.Done():
				return
			case <-time.After(min(left, time.Second)):
			}
		}
	}()
	return ctx, cancel
}
