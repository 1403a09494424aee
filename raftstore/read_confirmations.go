package raftstore

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"slipway/api"
)

// confirmations makes one confirmation after the other. A read needs one that began after it, so reads that arrive in
// the meantime share the next one. Each costs a heartbeat to every server, and on both sides a turn of the goroutine
// that writes the log: with one for each read, reads would slow down the writes. The zero value is ready.
type confirmations struct {
	mu   sync.Mutex
	busy bool          // one is in progress
	next *confirmation // the one after it; nil if no read waits for it
}

// confirmation confirms that this server is the leader, and that it has applied everything committed before.
type confirmation struct {
	done chan struct{} // closed at the end
	err  error
}

// join returns a confirmation that begins after the call.
func (c *confirmations) join(confirm func() error) *confirmation {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = &confirmation{done: make(chan struct{})}
	}
	if !c.busy {
		c.busy = true
		go c.run(confirm)
	}
	return c.next
}

// wait waits for a confirmation that begins after the call.
func (c *confirmations) wait(ctx context.Context, confirm func() error) error {
	next := c.join(confirm)
	select {
	case <-next.Done():
		return next.Err()
	case <-ctx.Done():
		return api.Errorf(api.CodeUnavailable, "not confirmed in time that this server leads: %w", context.Cause(ctx))
	}
}

// awaitConfirmation waits for a future of Raft, or until ctx ends.
func (s *Store) awaitConfirmation(ctx context.Context, f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }() // Raft answers every future, at the latest when it stops
	select {
	case err := <-done:
		return err
	case <-s.watchdog.silenced:
		return raft.ErrNotLeader
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// run makes confirmations until no read waits for one.
func (c *confirmations) run(confirm func() error) {
	for {
		c.mu.Lock()
		current := c.next
		c.next, c.busy = nil, current != nil
		c.mu.Unlock()
		if current == nil {
			return
		}
		current.err = confirm()
		close(current.done)
	}
}

// Done returns a channel that is closed when the confirmation has ended.
func (c *confirmation) Done() <-chan struct{} { return c.done }

// Err returns why the confirmation failed, once it has ended.
func (c *confirmation) Err() error { return c.err }
