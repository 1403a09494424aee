package overload

import (
	"context"
	"sync"
	"time"
)

// tick is how often a gate looks at the requests that it holds.
const tick = 50 * time.Millisecond

// Gate limits the requests for one service. It is safe for concurrent use.
type Gate struct {
	start time.Time

	mu      sync.Mutex
	limiter *limiter
	ticking bool
	latest  time.Duration // the last time that the limiter was given
}

// NewGate returns a gate. Call Configure before the first request.
func NewGate() *Gate { return &Gate{start: time.Now(), limiter: newLimiter()} }

// clock converts a time for the limiter. Requests bring the times that they have read anyway, and may reach the lock
// out of order, but the limiter's time must not go back.
func (g *Gate) clock(at time.Time) time.Duration {
	g.latest = max(g.latest, at.Sub(g.start))
	return g.latest
}

// Configure sets a fixed limit, or 0 to let the gate find one, and the longest time for which it may hold a request.
func (g *Gate) Configure(fixed int, holdMax time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.configure(fixed, holdMax, g.clock(time.Now()))
}

// Enter announces a request. It returns nil if the request may be sent now. Otherwise the caller must call wait, which
// reports whether it may be sent then. In every case, the caller must call Leave.
func (g *Gate) Enter(t *Ticket, at time.Time) (wait func(context.Context) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.arrive(t, g.clock(at))
	if t.state == sent {
		return nil
	}
	verdict := make(chan bool, 1)
	t.decided = func() { verdict <- t.state == sent }
	if !g.ticking {
		g.ticking = true
		time.AfterFunc(tick, g.advance)
	}
	return func(ctx context.Context) bool {
		select {
		case admitted := <-verdict:
			return admitted
		case <-ctx.Done():
			return false
		}
	}
}

// Leave records that the response to a request has begun, or that none will. abandoned means that the client or the
// router has stopped waiting.
func (g *Gate) Leave(t *Ticket, abandoned bool, at time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.end(t, abandoned, g.clock(at))
}

func (g *Gate) advance() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.advance(g.clock(time.Now()))
	g.ticking = g.limiter.queue.Len() > 0
	if g.ticking {
		time.AfterFunc(tick, g.advance)
	}
}
