package certificates

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// TestTroubleThatEndsInTime: whatever the life of a certificate, it is renewed before its end if the trouble is over
// when a twentieth of the life is left. Trouble that lasts longer is not followed by a long wait either.
func TestTroubleThatEndsInTime(t *testing.T) {
	const day = 24 * time.Hour
	from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, next := range map[string]func(*state.Certificate, time.Time) time.Time{
		"away":    func(c *state.Certificate, now time.Time) time.Time { return afterObstacle(c, c.Failures, now) },
		"refused": func(c *state.Certificate, now time.Time) time.Time { return afterRefusal(c, false, now) },
		"limited": func(c *state.Certificate, now time.Time) time.Time { return afterRefusal(c, true, now) },
	} {
		for _, life := range []time.Duration{6 * time.Minute, time.Hour, day, 6 * day, 90 * day} {
			c := &state.Certificate{Chain: "chain", From: from, Until: from.Add(life)}
			var tries []time.Time
			for now := from.Add(life * 2 / 3); now.Before(c.Until.Add(life / 3)); c.Failures++ {
				at := next(c, now)
				switch wait := at.Sub(now); {
				case wait < waitMin, now.Before(c.Until.Add(-life/20)) && !at.Before(c.Until), wait > life/10:
					t.Fatalf("%s, life %s: waits %s with %s left", name, life, wait, c.Until.Sub(now))
				case name == "away" && wait > unresolvedMax:
					t.Fatalf("life %s: an authority that is away is asked again after %s", life, wait)
				}
				tries, now = append(tries, now), at
				if n := len(tries); name != "away" && life >= day && n > 5 && tries[n-1].Sub(tries[n-6]) <= time.Hour {
					t.Fatalf("%s, life %s: more than 5 refusals in an hour, at %s", name, life, tries[n-6:])
				}
			}
		}
	}
}

// TestAuthorityAway: a CA that is away from the time of the renewal until shortly before the end of the
// certificate costs no certificate, and its absence does not count as refusals.
func TestAuthorityAway(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for name, fail := range map[string]func(http.ResponseWriter){
		"no answer":         func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"its proxy answers": func(w http.ResponseWriter) { http.Error(w, "no upstream", http.StatusBadGateway) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRack(t)
			r.dns.Set(host, "127.0.0.1")
			var away atomic.Bool
			r.startCA(acmetest.Config{Before: func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					if away.Load() {
						fail(w)
						return
					}
					next.ServeHTTP(w, req)
				})
			}})
			r.deploy("shop", host)
			r.lead()
			first := r.obtained(host, 0)
			away.Store(true)
			c := first
			for _, left := range []time.Duration{5 * time.Hour, 4 * time.Hour, 3 * time.Hour, 2 * time.Hour, 8 * time.Minute} {
				last := c.Next
				r.forward(first.Until.Sub(r.now()) - left)
				c = r.await(host, "another try", func(c *state.Certificate) bool { return c.Next.After(last) })
				if wait := c.Next.Sub(r.now()); wait > min(unresolvedMax, left/4) || c.Failures != 0 || c.Problem == "" {
					t.Fatalf("with %s left, it waits %s after %d refusals: %s", left, wait, c.Failures, c.Problem)
				}
			}
			away.Store(false)
			r.forward(c.Next.Sub(r.now()) + time.Second)
			r.obtained(host, first.Version)
		})
	}
}
