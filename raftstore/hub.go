package raftstore

import (
	"context"
	"sync"

	"slipway/api"
	"slipway/raftstore/state"
)

// eventsMax is the maximum number of events that wait for a slow subscriber; older ones are dropped. Changes are never
// lost, because they are merged.
const eventsMax = 1024

// Update is what happened since the last one.
type Update struct {
	View    *state.View
	Changes state.Changes
	Events  []api.Event
	// Lost is the number of events that were dropped because this subscriber was too slow.
	Lost int
	// Gap means that this replica has caught up with a snapshot, without the entries in between. Events may be
	// missing, except those that the state keeps. Changes then include everything.
	Gap bool
}

// hub publishes views. Its zero value is ready.
type hub struct {
	// quiet is held while an entry is applied, so that nobody subscribes to events that are being left out. It is
	// taken before mu.
	quiet sync.Mutex

	mu      sync.Mutex
	current *state.View
	moved   chan struct{} // closed and replaced whenever current moves
	subs    map[*subscriber]bool
	done    bool
}

// subscriber has at most one pending update; later ones are merged into it.
type subscriber struct {
	wake chan struct{} // capacity 1
	// keep returns the changes that the subscriber needs; it then gets no events. nil keeps all.
	keep    func(state.Changes) state.Changes
	pending *Update // protected by hub.mu
}

func (h *hub) view() *state.View {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.current
}

// applying is called before an entry is applied, and done after it was published. quiet means that no subscriber reads
// its events.
func (h *hub) applying() (quiet bool, done func()) {
	h.quiet.Lock()
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.subs {
		if s.keep == nil {
			return false, h.quiet.Unlock
		}
	}
	return true, h.quiet.Unlock
}

// publish makes v current.
func (h *hub) publish(v *state.View, results []state.Result) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.publishLocked(v, results)
}

// restored makes v current after a snapshot has replaced entries that were not seen here. Subscribers get the events
// in between, as far as the state keeps them.
func (h *hub) restored(v *state.View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := state.Result{Changes: state.Everything()}
	if len(h.subs) > 0 {
		for _, e := range v.Events() {
			if e.Index > h.current.Index() {
				all.Events = append(all.Events, *e)
			}
		}
	}
	h.publishLocked(v, []state.Result{all})
	for s := range h.subs {
		s.pending.Gap = true
	}
}

func (h *hub) publishLocked(v *state.View, results []state.Result) {
	h.current = v
	if h.moved != nil {
		close(h.moved)
	}
	h.moved = make(chan struct{})
	for s := range h.subs {
		s.add(v, results)
	}
}

// add merges the results of one Raft entry, which share their changes, into the pending update.
func (s *subscriber) add(v *state.View, results []state.Result) {
	if s.pending == nil {
		s.pending = &Update{}
	}
	s.pending.View = v
	switch {
	case len(results) == 0:
	case s.keep != nil:
		s.pending.Changes.Merge(s.keep(results[0].Changes))
	default:
		s.pending.Changes.Merge(results[0].Changes)
		for i := range results {
			s.pending.Events = append(s.pending.Events, results[i].Events...)
		}
	}
	if over := len(s.pending.Events) - eventsMax; over > 0 {
		s.pending.Events = append([]api.Event(nil), s.pending.Events[over:]...)
		s.pending.Lost += over
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (h *hub) next(ctx context.Context, after uint64) (*state.View, error) {
	for {
		h.mu.Lock()
		v, moved, done := h.current, h.moved, h.done
		h.mu.Unlock()
		if v.Index() > after {
			return v, nil
		}
		if done {
			return nil, errClosed()
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (h *hub) subscribe(ctx context.Context, keep func(state.Changes) state.Changes) (*state.View, <-chan Update) {
	s := &subscriber{wake: make(chan struct{}, 1), keep: keep}
	out := make(chan Update)
	if keep == nil {
		h.quiet.Lock()
		defer h.quiet.Unlock()
	}
	h.mu.Lock()
	if h.subs == nil {
		h.subs = map[*subscriber]bool{}
	}
	h.subs[s] = true
	v := h.current
	h.mu.Unlock()
	go h.feed(ctx, s, out)
	return v, out
}

// feed sends updates until ctx ends.
func (h *hub) feed(ctx context.Context, s *subscriber, out chan<- Update) {
	defer func() {
		h.mu.Lock()
		delete(h.subs, s)
		h.mu.Unlock()
		close(out)
	}()
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		h.mu.Lock()
		u := s.pending
		s.pending = nil
		h.mu.Unlock()
		if u == nil {
			continue
		}
		select {
		case out <- *u:
		case <-ctx.Done():
			return
		}
	}
}

func (h *hub) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.done = true
	close(h.moved)
	h.moved = make(chan struct{})
}
