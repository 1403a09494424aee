package autoscale

import (
	"strings"
	"testing"
	"time"
)

// busy simulates a service for some hours that may take 250 ms for a request, and whose CPU never needs a second copy.
// time returns how long requests take with some copies. It returns the copies at the end, the most, how often their number
// changed, and the last reason.
func busy(hours int, copies int, latency func(at time.Duration, copies int) (ms, served float64)) (end, most, changes int, last string) {
	const start = 40 * time.Second // until a new copy serves
	var h History
	ready, readyAt := copies, time.Duration(0)
	for at := time.Duration(0); at < time.Duration(hours)*time.Hour; at += Interval {
		if at >= readyAt {
			ready = copies
		}
		ms, served := latency(at, ready)
		n, why := h.Next(noon.Add(at), copies, 1, 50, []Metric{
			{Name: "cpu", Total: 60, Target: 100, Unit: "m", Known: true, Partial: ready < copies},
			{Name: "latency", Total: ms, Served: served, Target: 250, Unit: " ms", Known: true, Latency: true, Partial: ready < copies},
		})
		if n > copies {
			readyAt = at + start
		}
		if ready = min(ready, n); why != "" {
			changes, last = changes+1, why
		}
		copies, most = n, max(most, n)
	}
	return copies, most, changes, last
}

// queueing is how long requests take if a copy can answer 100 a second in 50 ms each and more wait, and how many are
// answered.
func queueing(rate float64, copies int) (ms, served float64) {
	if load := rate / (100 * float64(copies)); load < 0.99 {
		return 50 / (1 - load), rate
	}
	return 5000, 100 * float64(copies)
}

// TestSlowRequestsGetCopies: copies are added until requests are fast enough. They stay while they are needed, and most
// of them go when the rush is over.
func TestSlowRequestsGetCopies(t *testing.T) {
	end, most, changes, why := busy(2, 2, func(_ time.Duration, copies int) (float64, float64) { return queueing(800, copies) })
	if got, _ := queueing(800, end); got > 275 || most > 16 || changes > 6 {
		t.Errorf("%d copies, at most %d, need %.0f ms after %d changes: %s", end, most, got, changes, why)
	}
	if why != "p95 latency is 100 ms, and the target is 250 ms, and not more in the last 5 minutes" {
		t.Errorf("%q", why)
	}
	end, _, _, why = busy(3, 2, func(at time.Duration, copies int) (float64, float64) {
		if at > time.Hour {
			return queueing(80, copies)
		}
		return queueing(800, copies)
	})
	if end > 2 {
		t.Errorf("%d copies are left after the rush: %s", end, why)
	}
}

// TestSlowDatabaseGetsNoCopies: if more copies do not help, the rack stops to add them, and gives back those it has added.
func TestSlowDatabaseGetsNoCopies(t *testing.T) {
	end, most, changes, why := busy(1, 4, func(time.Duration, int) (float64, float64) { return 900, 40 })
	if end != 1 || most > 10 || !strings.HasSuffix(why, "; more copies did not make requests faster") {
		t.Errorf("%d copies, at most %d, after %d changes: %s", end, most, changes, why)
	}
}
