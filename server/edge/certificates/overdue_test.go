package certificates

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// TestClockAheadOfTheCA: if each new certificate seems due for renewal at once, the rack does not order without end,
// and other names still get their turn. The wait ends early if an admin asks, or if the clock is corrected.
func TestClockAheadOfTheCA(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const day = 24 * time.Hour
	for name, ahead := range map[string]time.Duration{"seems due": 80 * day, "seems expired": 200 * day} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkClockAhead(t, ahead)
		})
	}
}

func checkClockAhead(t *testing.T, ahead time.Duration) {
	const added = "www.customer.test"
	r, count := newRack(t), &loss{}
	r.trustLoopback()
	r.dns.Set(host, "127.0.0.1")
	r.dns.Set(added, "127.0.0.1")
	r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", host)
	r.forward(ahead)
	r.lead()
	c := r.obtained(host, 0)
	for _, wait := range delays[:3] {
		r.forward(wait)
		c = r.obtained(host, c.Version)
	}

	r.Must(state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{added}})
	r.obtained(added, 0) // renewals come first, so the loop has looked at the other name again
	if latest, _ := r.View().Certificate(host); latest.Version != c.Version {
		t.Errorf("%s was renewed again without a wait, after %d orders", host, count.orders.Load())
	}

	r.Must(state.RenewCertificate{ID: host})
	c = r.obtained(host, c.Version)

	r.ahead.Store(0)
	r.forward(c.Renew.Sub(r.now()) + time.Second)
	r.obtained(host, c.Version)
}
