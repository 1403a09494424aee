package raftstore

import (
	"context"
	"sync"

	"slipway/api"
)

type callKey struct{}

// call is one call of a client. Its reads take the newest state here without asking the other servers whether this one
// still leads: a change that is committed in the same term proves it for all reads before. Only a call that changes
// nothing has to ask, once, at its end. A question before each change was about a tenth of its processor time, and
// made it wait for the others twice. The nil Call belongs to no client, so nobody would confirm its reads at an end.
type call struct {
	mu sync.Mutex
	// term is the term of the reads that nothing has confirmed yet; 0 for none.
	term uint64
	// wrote means that the call has changed the state, so its reads need no confirmation; unsure that it may have.
	wrote, unsure bool
	ended         bool // what still runs has nobody who confirms its reads
}

// runCall runs a call. At its end, confirm confirms what it has read in a term, if that is needed. An error means that
// the answer of the call must not be used.
func runCall(
	ctx context.Context, run func(context.Context), confirm func(ctx context.Context, term uint64) error,
) error {
	c := new(call)
	run(context.WithValue(ctx, callKey{}, c))
	term, unsure := c.end()
	if term == 0 {
		return nil
	}
	err := confirm(ctx, term)
	if err != nil && unsure { // a caller without a request ID must not repeat it
		return api.Errorf(api.CodeUnavailable, "the change may have been applied; repeat it with the same request ID: %w", err)
	}
	return err
}

// callOf returns the call of a context; nil for none.
func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// reads reports whether the call may read the state of a term without a confirmation.
func (c *call) reads(term uint64) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.wrote:
		return true
	case c.ended || term == 0 || c.term != 0 && c.term != term:
		return false
	}
	c.term = term
	return true
}

// Term returns the term in which a change of the call must be committed; 0 for any.
func (c *call) Term() uint64 {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.term
}

// proposed records the result of a proposal of the call.
func (c *call) proposed(err error) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.term, c.wrote = 0, true
	}
	c.unsure = c.unsure || err != nil && api.CodeOf(err) != api.CodeNotLeader
}

// end returns the term of the reads that need a confirmation; 0 for none. unsure means that the call may have changed
// the state.
func (c *call) end() (term uint64, unsure bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	term, c.term, c.ended = c.term, 0, true
	return term, c.unsure
}
