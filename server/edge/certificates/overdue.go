package certificates

import (
	"slices"
	"time"

	"slipway/raftstore/state"
	"slipway/server/steps"
)

// overdue describes a certificate that was already due for renewal when it arrived. That happens if the leader's clock
// is far ahead of the CA's, and then the next certificate will be due as well. So the leader waits between orders, as
// it does after refusals.
//
// The wait is not stored in the state. Its times come from the wrong clock, and would delay the real renewal once the
// clock is correct.
type overdue struct {
	// renew is the certificate's renewal time. It changes if an admin asks for a renewal, which ends the wait.
	renew time.Time
	// from and until limit the wait on both sides, so that it also ends when the clock is set back.
	from, until time.Time
	// count is how many certificates in a row have arrived overdue.
	count int
}

// noteArrival starts a wait if a new certificate is already due for renewal.
func (r *runner) noteArrival(c state.Certificate) {
	now := r.Now()
	if now.Before(c.Renew) {
		delete(r.overdue, c.ID)
		return
	}
	c.Failures = r.overdue[c.ID].count
	until := afterRefusal(&c, false, now)
	r.overdue[c.ID] = overdue{renew: c.Renew, from: now, until: until, count: c.Failures + 1}
	r.Log.Warn("a new certificate is already due for renewal; check this server's clock",
		"host", c.ID, "renew", c.Renew, "next", until)
}

// withoutOverdue removes the hosts that must wait from a list of requests. It also returns when the first wait ends.
func (r *runner) withoutOverdue(v *state.View, hosts []string, now time.Time) (ready []string, wake time.Time) {
	ready = slices.DeleteFunc(hosts, func(host string) bool {
		o := r.overdue[host]
		c, known := v.Certificate(host)
		waits := known && c.Renew.Equal(o.renew) && !now.Before(o.from) && now.Before(o.until)
		if waits {
			wake = steps.Sooner(wake, o.until)
		}
		return waits
	})
	return ready, wake
}
