package autoscale

import (
	"time"

	"slipway/api"
)

// cappedAfter is how long the load must need more than the maximum before that is reported.
const cappedAfter = 3 * Interval

// Capped describes a service that has its maximum number of copies, and whose load needs more.
type Capped struct {
	Need, Max int
	Reason    string
	Since     time.Time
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

// Capped returns the services whose maximum has been too low for a while.
func (h *Histories) Capped(now time.Time) map[api.ServiceKey]Capped {
	all := map[api.ServiceKey]Capped{}
	for key, one := range h.known {
		if c := one.capped; c.Need > 0 && now.Sub(c.Since) >= cappedAfter {
			all[key] = c
		}
	}
	return all
}
