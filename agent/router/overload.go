package router

import (
	"errors"
	"net/http"
	"time"

	"slipway/agent/router/overload"
)

// errOverloaded is logged when requests are shed.
var errOverloaded = errors.New("the service is overloaded")

// turn is the place of a request under the limit of its service. gate is nil if it has none.
type turn struct {
	gate   *overload.Gate
	ticket overload.Ticket
	passed time.Duration // the request's age when it passed the gate without waiting; 0 if it did not
}

// awaitTurn holds a request that has a target while its service is at its limit, and then chooses the target again. It
// returns false if it has refused the request.
func (f *proxyRequest) awaitTurn(host string) bool {
	// A load balancer that gets a 503 for its check would give up on the node, and on all other apps.
	if f.route.Overload == nil || f.r.URL.Path == HealthPath {
		return true
	}
	// Only a probe can bring an ejected copy back. The sessions that it has kept wait for their turn like all others.
	if f.route.Outliers.Ejected(f.target.ID.Process) && !f.route.HasSession(f.r, f.target) {
		return true
	}
	f.turn.gate = f.route.Overload
	now := time.Now()
	f.turn.ticket.Pattern, f.turn.ticket.Client = f.pattern, f.client.Addr
	wait := f.turn.gate.Enter(&f.turn.ticket, now)
	if wait == nil {
		f.turn.passed = now.Sub(f.begun)
		return true
	}
	f.forgetTarget()
	switch admitted := wait(f.r.Context()); {
	case f.r.Context().Err() != nil:
		f.status = statusClientGone
		panic(http.ErrAbortHandler) // a plain return would send a 200
	case !admitted:
		f.refuseOverloaded()
	case !f.reroute(host):
		f.refuseWithoutTarget()
	case f.route.Gate != nil && !f.wait(host): // the service was paused meanwhile
	case !f.acquireTarget(host):
		f.refuseWithoutTarget()
	default:
		return true
	}
	return false
}

// forgetTarget releases a target that has not got the request, so that the outcome counts for no copy and no release.
func (f *proxyRequest) forgetTarget() {
	f.target.Release()
	f.target = nil
	f.counter.Withdraw()
	f.counter = nil
}

func (f *proxyRequest) refuseOverloaded() {
	f.shed = true
	f.route.Traffic.Shed()
	f.route.Metrics.Shed.Inc()
	f.refuse(http.StatusServiceUnavailable, "the app is overloaded; try again in a moment")
	f.router.failures.note(f.route.Key, f.status, errOverloaded)
}

// endTurn makes room for the next request, as soon as the app has answered this one or never will. Later calls do
// nothing.
func (f *proxyRequest) endTurn(answered bool) {
	if f.turn.gate == nil {
		return
	}
	f.turn.gate.Leave(&f.turn.ticket, !answered, f.timeAt(f.head))
	f.turn.gate = nil
}
