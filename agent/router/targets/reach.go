package targets

import (
	"errors"

	"slipway/agent/router/peers"
)

// ErrAbandoned means that the router has stopped waiting for a response, in order to ask another target.
var ErrAbandoned = errors.New("the node of the process does not answer")

// The values of Conn.wait.
const (
	notWaiting int32 = iota
	waiting
	waitingSafely // the request may be sent to another target
	abandoned
)

// Standing returns how far the target can be used.
func (t *Target) Standing() peers.Standing { return peers.Standing(t.standing.Load()) }

// SetStanding records how far the target can be used.
func (t *Target) SetStanding(s peers.Standing) { t.standing.Store(int32(s)) }

// Reached reports whether nothing is known against the target's node and address.
func (t *Target) Reached() bool { return t.Standing() == peers.Reached }

// Abandon closes the connections on which a safe request still waits for its response.
func (t *Target) Abandon() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.open {
		if c.wait.CompareAndSwap(waitingSafely, abandoned) {
			_ = c.socket.SetLinger(0) // or the kernel would still deliver the request when the node is back
			_ = c.socket.Close()
		}
	}
}

// TakeActivity returns what requests have shown since the last call.
func (t *Target) TakeActivity() peers.Activity {
	a := peers.Activity{Answered: t.answered.Swap(false), Failed: t.Suspected()}
	if a.Answered || t.InFlight() == 0 {
		return a
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.open {
		a.Waiting = a.Waiting || c.wait.Load() != notWaiting
	}
	return a
}

// BeginWait notes that a request is about to be sent. If it is safe, it may be abandoned until EndWait.
func (c *Conn) BeginWait(safe bool) {
	if safe {
		c.wait.Store(waitingSafely)
	} else {
		c.wait.Store(waiting)
	}
}

// EndWait notes that the response has begun. It returns false if the request was abandoned first.
func (c *Conn) EndWait() bool {
	if !c.target.answered.Load() { // a load is cheaper than a store, which all processors would have to see
		c.target.answered.Store(true)
	}
	was := c.wait.Load()
	return was != abandoned && c.wait.CompareAndSwap(was, notWaiting)
}

// Abandoned reports whether Abandon has closed the connection.
func (c *Conn) Abandoned() bool { return c.wait.Load() == abandoned }

// Close closes the connection.
func (c *Conn) Close() error {
	if t := c.target; t != nil {
		t.mu.Lock()
		delete(t.open, c)
		t.mu.Unlock()
	}
	return c.Conn.Close()
}
