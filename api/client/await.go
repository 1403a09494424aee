package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/internal/waiting"
)

// A wait goes on for awayMax while the rack does not answer, and asks again after awayPause.
const (
	awayMax   = waiting.RebootMax
	awayPause = 500 * time.Millisecond
)

// Wait is how a client waits for the rack. It outlasts an election, and the reboot of a server.
type Wait struct {
	// Every is the time between two looks.
	Every time.Duration
	// Away is told when the rack has stopped answering. It may be nil.
	Away func(err error)
}

// Until calls look until that is done or fails, or ctx ends. An error that says that the rack is unavailable ends the
// wait only if look is done, or if it lasts.
func (w Wait) Until(ctx context.Context, look func() (done bool, err error)) error {
	var away time.Time
	for {
		done, err := look()
		rest := w.Every
		switch code := api.CodeOf(err); {
		case done:
			return err
		case err == nil:
			away = time.Time{}
		case ctx.Err() != nil:
			return ctx.Err()
		case code != api.CodeUnavailable && code != api.CodeNotLeader, !away.IsZero() && time.Since(away) > awayMax:
			return err
		case away.IsZero():
			away, rest = time.Now(), awayPause
			if w.Away != nil {
				w.Away(err)
			}
		default:
			rest = awayPause
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rest):
		}
	}
}
