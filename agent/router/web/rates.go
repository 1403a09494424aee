package web

import (
	"net/netip"
	"sync"
	"time"

	"slipway/agent/router/clients"
)

// clientsMax is how many clients a limiter remembers. They need about 5 MB.
const clientsMax = 64 << 10

// limiter is a token bucket for each client. It stores only the time at which a bucket is full again.
type limiter struct {
	every time.Duration // for one token
	burst time.Duration // for all tokens but one

	mu sync.Mutex

	full map[netip.Addr]time.Time
}

// newLimiter returns a limiter that allows a client one request in each period, after a number of requests at once.
func newLimiter(every time.Duration, burst int) *limiter {
	return &limiter{every: every, burst: every * time.Duration(max(burst, 1)-1), full: map[netip.Addr]time.Time{}}
}

// take takes a token of a client. If there is none, it returns the time until the next one.
func (l *limiter) take(client string, now time.Time) (wait time.Duration) {
	addr := clients.Subscriber(client)
	if !addr.IsValid() {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	full, known := l.full[addr]
	if full.Before(now) {
		full = now
	}
	if wait = full.Sub(now) - l.burst; wait > 0 {
		return wait
	}
	if !known && len(l.full) >= clientsMax {
		l.forgetLocked(now)
	}
	l.full[addr] = full.Add(l.every)
	return 0
}

// forgetLocked forgets the clients with a full bucket. If too many are left, it also forgets some others, which then
// get a full one.
func (l *limiter) forgetLocked(now time.Time) {
	for addr, full := range l.full {
		if !full.After(now) {
			delete(l.full, addr)
		}
	}
	for addr := range l.full {
		if len(l.full) < clientsMax*7/8 {
			return
		}
		delete(l.full, addr)
	}
}
