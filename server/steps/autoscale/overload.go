package autoscale

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/server/steps"
)

const (
	// shedMin is the share of shed requests from which a service counts as overloaded.
	shedMin = 0.01
	// leapMax is the largest factor by which overload raises the estimated demand, and the copies in one step.
	leapMax = 4
	// busyFactor is the estimate if copies are too busy for their checks, and no shed requests say by how much.
	busyFactor = 2
	// Copies are idle if they use less than idleShare of the CPU that they reserve.
	idleShare = 0.1
	// shedRounds is how many measurements must find shed requests before that is reported. A single burst is seen twice.
	shedRounds = 4
)

// overload is the evidence of demand that a service does not serve. Saturated copies cannot use more CPU, and shed
// requests cost neither memory nor time, so the usual metrics miss that demand.
type overload struct {
	shed float64 // the share of requests
	// warm is how many copies were measured, and busy how many of them are too busy for their checks.
	warm, busy int
	// idle copies are waiting for something else, so more of them would not serve the shed requests.
	idle bool
	// unknown is true if a router has not reported, so that requests may be shed unnoticed.
	unknown bool
}

func (o overload) sheds() bool { return o.shed >= shedMin }

// factor estimates the demand as a multiple of what is served.
func (o overload) factor() float64 {
	switch {
	case o.idle:
		return 1
	case o.sheds():
		return 1 / max(1-o.shed, 1.0/leapMax)
	case o.mostlyBusy():
		return busyFactor
	}
	return 1
}

// mostlyBusy reports whether the copies are too busy for their checks. A few among many are more likely to hang.
func (o overload) mostlyBusy() bool { return o.busy > 0 && 2*o.busy >= o.warm }

func (o overload) present() bool { return o.sheds() || o.mostlyBusy() }

// raise returns the need of the metrics, or the copies that would have served the shed requests if those are more.
// Busy copies alone add none here, because they may all be waiting for a database.
func (o overload) raise(need int, why string) (int, string) {
	if o.factor() == 1 {
		return need, why
	}
	if !o.sheds() {
		return need, fmt.Sprintf("%s; %d of %d copies are too busy for their health check", why, o.busy, o.warm)
	}
	shed := fmt.Sprintf("routers are shedding %.0f%% of its requests", 100*o.shed)
	if n := steps.CopiesFor(float64(max(1, o.warm))*o.factor(), 1); n > need {
		return n, shed
	}
	return need, why + "; " + shed
}

// stepMax returns how many copies there may be after one step. A leap starts from the measured copies, so that it is
// not repeated while the new ones start.
func (o overload) stepMax(copies int) int {
	most := 2 * max(1, copies)
	if o.factor() > 1 {
		return max(most, leapMax*o.warm)
	}
	return most
}

// shedding is a period in which routers shed a service's requests, with no pause as long as cappedAfter.
type shedding struct {
	since, last time.Time
	rounds      int
	share       float64 // the latest
}

// NoteShed records one measurement of the shed shares of all services, including those with a fixed count.
func (h *Histories) NoteShed(now time.Time, shares map[api.ServiceKey]float64) {
	next := map[api.ServiceKey]shedding{}
	for key, s := range h.shedding {
		if now.Sub(s.last) < cappedAfter {
			next[key] = s
		}
	}
	for key, share := range shares {
		if share < shedMin {
			continue
		}
		s, known := next[key]
		if !known {
			s.since = now
		}
		next[key] = shedding{since: s.since, last: now, rounds: s.rounds + 1, share: share}
	}
	h.shedding = next
}
