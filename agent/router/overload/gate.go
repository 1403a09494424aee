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
}

// NewGate returns a gate. Call Configure before the first request.
func NewGate() *Gate { return &Gate{start: time.Now(), limiter: newLimiter()} }

// Configure sets a fixed limit, or 0 to let the gate find one, and the longest time for which it may hold a request.
func (g *Gate) Configure(fixed int, holdMax time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.configure(fixed, holdMax, time.Since(g.start))
}

// Enter announces a request for a route pattern. It returns nil if the request may be sent now. Otherwise the caller
// must call wait, which reports whether it may be sent then. In every case, the caller must call Leave.
func (g *Gate) Enter(t *Ticket, pattern string) (wait func(context.Context) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.arrive(t, pattern, time.Since(g.start))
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

// Leave records that the response to a request has begun, or that none will.
func (g *Gate) Leave(t *Ticket, o Outcome) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.end(t, o, time.Since(g.start))
}

func (g *Gate) advance() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limiter.advance(time.Since(g.start))
	g.ticking = g.limiter.queue.Len() > 0
	if g.ticking {
		time.AfterFunc(tick, g.advance)
	}
}
