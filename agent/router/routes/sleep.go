package routes

import (
	"cmp"
	"context"
	"time"

	"slipway/api"
)

// repeatEvery is how often the servers are told again that requests wait for a copy.
const repeatEvery = time.Second

// Sleepers returns the gates before the services that have no copy now and get one when a request waits. g are those of
// the table before. Each request that begins to wait sends to wake.
func (g Gates) Sleepers(routes []api.Route, wake chan<- struct{}) Gates {
	var asleep []api.AppPause
	for _, r := range routes {
		if r.Wakes && len(r.Targets) == 0 {
			asleep = append(asleep,
				api.AppPause{App: r.Key.App,
					Pause: api.Pause{Service: r.Key.Service, Wait: cmp.Or(r.Timeout, api.PauseWaitDefault)}})
		}
	}
	next := g.Next(asleep)
	for key, gate := range next {
		if g[key] != gate {
			gate.most, gate.wake = sleepingMax, wake
		}
	}
	return next
}

// Held returns how many requests wait for a copy of a service.
func (g Gates) Held(k api.ServiceKey) int {
	if gate := g[k]; gate != nil {
		return gate.Waiting()
	}
	return 0
}

// HeldCall calls tell as soon as a request is the first to wait for a copy of a service, and again every second while
// one does: a server may have lost what it heard. woken receives from the gates, and current returns those in use.
func HeldCall(ctx context.Context, woken <-chan struct{}, current func() Gates, tell func()) {
	var again <-chan time.Time // nil while nobody waits
	for {
		select {
		case <-ctx.Done():
			return
		case <-woken:
		case <-again:
			again = nil
			if !waits(current()) {
				continue
			}
		}
		tell()
		again = time.After(repeatEvery)
	}
}

func waits(g Gates) bool {
	for _, gate := range g {
		if gate.Waiting() > 0 {
			return true
		}
	}
	return false
}
