package routes

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"slipway/agent/router/web"
	"slipway/api"
)

const (
	// waitingMax is how many requests wait at one gate. A waiting request needs about 20 KB, most of it for its
	// connection, so they need 100 MB. More get the page at once.
	waitingMax = 5000
	// sleepingMax is the same for a service that sleeps: its first copy gets all of them at once. Their heads need 64 MB
	// at most.
	sleepingMax = 1000
	// retryAfter is when clients that got the page should come back. Search engines keep the old content until then.
	retryAfter = time.Minute
	// defaultPage is for pauses without a page.
	defaultPage = "We are working on this service. Please try again in a few minutes."
)

// Gate holds the requests for one service, or for all of an app that have no gate of their own.
type Gate struct {
	pause   api.AppPause
	page    *web.Page
	opened  chan struct{}
	waiting atomic.Int64
	most    int64
	// wake gets a value, without blocking, when a request is the first to wait. It is nil for pauses.
	wake chan<- struct{}
}

// Gates are the gates of one route table, by app and service. They are immutable.
type Gates map[api.ServiceKey]*Gate

// Next returns the gates of the next table. Where a pause goes on, the gate stays, with the requests that wait there.
func (g Gates) Next(pauses []api.AppPause) Gates {
	if len(pauses) == 0 {
		return nil
	}
	next := make(Gates, len(pauses))
	for _, p := range pauses {
		key := api.ServiceKey{App: p.App, Service: p.Service}
		if old := g[key]; old != nil && old.pause == p {
			next[key] = old
			continue
		}
		next[key] = &Gate{pause: p, page: web.NewPage("Service unavailable", cmp.Or(p.Page, defaultPage)),
			opened: make(chan struct{}), most: waitingMax}
	}
	return next
}

// Of returns the gate before a service, or nil.
func (g Gates) Of(k api.ServiceKey) *Gate {
	if own := g[k]; own != nil {
		return own
	}
	return g[api.ServiceKey{App: k.App}]
}

// Open lets the requests go on whose gates are not among the next ones. Call it once, when the next table is in use.
func (g Gates) Open(next Gates) {
	for key, gate := range g {
		if next[key] != gate {
			close(gate.opened)
		}
	}
}

// Wait waits until the gate opens. It returns false if the client should get the page: the request has waited long
// enough since it began, too many others wait, or the client has gone.
func (g *Gate) Wait(ctx context.Context, begun time.Time) bool {
	select {
	case <-g.opened:
		return true
	default:
	}
	left := time.Until(begun.Add(g.pause.Wait))
	if left <= 0 {
		return false
	}
	defer g.waiting.Add(-1)
	waiting := g.waiting.Add(1)
	if waiting > g.most {
		return false
	}
	if waiting == 1 {
		select {
		case g.wake <- struct{}{}:
		default: // a pause, or somebody is told already
		}
	}
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-g.opened:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// Refuse answers with the page, and returns the status.
func (g *Gate) Refuse(w http.ResponseWriter, r *http.Request) int {
	g.page.Send(w, r, http.StatusServiceUnavailable, retryAfter)
	return http.StatusServiceUnavailable
}

// Waiting returns the number of requests that wait.
func (g *Gate) Waiting() int { return int(g.waiting.Load()) }
