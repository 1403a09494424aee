package shell

import (
	"context"
	"time"

	"slipway/api"
	"slipway/internal/waiting"
)

// Retry runs follow, which streams something from the rack, and retries while the rack is unavailable, for example
// because its server restarts or its leader changes. follow calls heard when it receives something. known means that
// the rack has responded before; until it has, the first failure is final.
func (s *Shell) Retry(ctx context.Context, known bool, follow func(heard func()) error) error {
	var lost time.Time // since when the rack is unavailable, or zero
	for {
		began := s.Now()
		err := follow(func() { known, lost = true, time.Time{} })
		if s.Now().Sub(began) > connectedMin {
			lost = time.Time{} // connected, but nothing was sent
		}
		code := api.CodeOf(err)
		if code != api.CodeUnavailable && code != api.CodeNotLeader || ctx.Err() != nil || !known {
			return err
		}
		if lost.IsZero() {
			lost = s.Now()
			s.sayAway(err)
		}
		if s.Now().Sub(lost) > waiting.RebootMax {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryPause):
		}
	}
}

// An attempt that lasts longer than connectedMin had reached the rack. retryPause is the time between two attempts.
const (
	connectedMin = time.Minute
	retryPause   = 500 * time.Millisecond
)
