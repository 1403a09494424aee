package certificates

import (
	"slices"
	"strings"
	"time"

	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Let's Encrypt takes 300 new orders of an account in 3 hours, and then one every 36 seconds. It signs 50 new
// certificates a week below one registered domain. Renewals do not count.
const (
	// After burstMax names within burstTime, orders are orderEvery apart. A name that fails costs three in that time.
	burstMax   = 100
	burstTime  = 3 * time.Hour
	orderEvery = 40 * time.Second
	// addressesMax is how many of the 50 the addresses of apps may use. The rest is for names that people have chosen.
	addressesMax = 30
	week         = 7 * 24 * time.Hour
)

// pace says from when on the rack may order the first certificate of a name.
type pace struct{ any, address time.Time }

// paceOf reads the pace from the orders in the state, so that a new leader keeps it. A private CA, which has roots of
// its own, has no such limits.
func paceOf(v *state.View, now time.Time) (p pace) {
	if c, ok := v.Certifier(); !ok || c.Roots != "" {
		return p
	}
	var recent, below []time.Time
	for r := range v.Certificates() {
		age := now.Sub(r.Ordered)
		if age < burstTime {
			recent = append(recent, r.Ordered)
		}
		if age < week && !v.NewToCA(r) && strings.HasSuffix(r.ID, "."+v.Rack().Domain) {
			below = append(below, r.Ordered)
		}
	}
	if len(recent) >= burstMax {
		p.any = slices.MaxFunc(recent, time.Time.Compare).Add(orderEvery)
	}
	slices.SortFunc(below, time.Time.Compare)
	if len(below) >= addressesMax {
		p.address = below[len(below)-addressesMax].Add(week)
	}
	return p
}

// allows reports whether a name may be ordered now. If not, the plan says when to look again.
func (p pace) allows(plan *Plan, why origin, now time.Time) bool {
	from := p.any
	if why == isAddress && p.address.After(from) {
		from = p.address
	}
	if now.Before(from) {
		plan.Wake = steps.Sooner(plan.Wake, from)
	}
	return !now.Before(from)
}
