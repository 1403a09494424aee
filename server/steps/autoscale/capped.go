package autoscale

import (
	"time"

	"slipway/api"
	"slipway/server/steps"
)

// cappedAfter is how long the load must need more than the maximum before that is reported.
const cappedAfter = 3 * Interval

// Capped describes a service that has its maximum number of copies and whose load needs more, or whose requests
// routers keep shedding, or both.
type Capped struct {
	Need, Max int
	Reason    string
	Since     time.Time
	Shed      float64 // the share of requests
}

// noteNeed records whether the last measurement found the service capped.
func (h *History) noteNeed(now time.Time, capped bool, c Capped) {
	if c.Since = h.capped.Since; c.Since.IsZero() {
		c.Since = now
	}
	if !capped {
		c = Capped{}
	}
	h.capped = c
}

// Capped returns the services whose maximum has been too low for a while, or whose requests are being shed.
func (h *Histories) Capped(now time.Time) map[api.ServiceKey]Capped {
	all := map[api.ServiceKey]Capped{}
	for key, one := range h.known {
		if c := one.capped; c.Need > 0 && now.Sub(c.Since) >= cappedAfter {
			all[key] = c
		}
	}
	for key, s := range h.shedding {
		if s.rounds >= shedRounds {
			c := all[key]
			c.Shed = s.share
			c.Since = steps.Sooner(c.Since, s.since)
			all[key] = c
		}
	}
	return all
}
