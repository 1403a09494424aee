package certificates

import (
	"slices"
	"strings"
	"time"

	"slipway/raftstore/state"
)

// Let's Encrypt takes 300 new orders of an account in 3 hours, and then one every 36 seconds. It signs 50 new
// certificates a week below one registered domain. Renewals do not count.
const (
	// After burstMax names within burstTime, orders are orderEvery apart. A name that fails costs three in that time.
	burstMax   = 100
	burstTime  = 3 * time.Hour
	orderEvery = 40 * time.Second
	// addressesMax is how many of the 50 the addresses of apps may use. The rest is for names that people have chosen.
	addressesMax = 40
	// aliasesMax is after how many of the 50 no certificate is ordered for aliases alone.
	aliasesMax = 10
	week       = 7 * 24 * time.Hour
)

// pace says from when on the rack may order the first certificate of a name.
type pace struct{ any, address, alias time.Time }

// paceOf reads the pace from the orders in the state, so that a new leader keeps it. A private CA, which has roots of
// its own, has no such limits.
func paceOf(v *state.View, now time.Time) (p pace) {
	if c, ok := v.Certifier(); !ok || c.Roots != "" {
		return p
	}
	var recent, below []time.Time
	for r := range v.Certificates() {
		age := now.Sub(r.Ordered)
		if age < -week { // the clock was far ahead, and the order would hold up all others until then
			continue
		}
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
	if len(below) >= aliasesMax {
		p.alias = below[len(below)-aliasesMax].Add(week)
	}
	return p
}

// turn returns from when on a certificate may be ordered. Renewals and the rack's own names never wait. An address that
// an admin has asked for with "certs renew" may use the rest of the weekly limit.
func (p pace) turn(v *state.View, r request) time.Time {
	if !v.NewToCA(r.Certificate) || r.why == ofRack {
		return time.Time{}
	}
	var weekly time.Time
	switch c, _ := v.Certifier(); {
	case r.Renew.After(c.Changed):
	case r.why == isAddress:
		weekly = p.address
	case r.why == isAlias:
		weekly = p.alias
	}
	if weekly.After(p.any) {
		return weekly
	}
	return p.any
}
