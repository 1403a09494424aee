package statetest

import (
	"context"
	"io"

	"slipway/raftstore/state"
)

// Apply applies an entry as it is, with the next index.
func (r *Rack) Apply(e state.Entry) state.Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.changed)
	r.changed = make(chan struct{})
	return r.state.Apply(r.state.View().Index()+1, e)
}

// Propose applies an entry at once. It never fails, but the result may say that the command was rejected.
func (r *Rack) Propose(_ context.Context, e state.Entry) (state.Result, error) {
	return r.Apply(e), nil
}

// View returns the newest state.
func (r *Rack) View() *state.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.View()
}

// Next returns a view whose index is above after, as soon as there is one.
func (r *Rack) Next(ctx context.Context, after uint64) (*state.View, error) {
	for {
		r.mu.Lock()
		v, changed := r.state.View(), r.changed
		r.mu.Unlock()
		if v.Index() > after {
			return v, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// State returns the state itself, for code that applies entries without a store. Such code takes no lock.
func (r *Rack) State() *state.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

// Restore replaces the state with a snapshot that View.Encode has written.
func (r *Rack) Restore(snapshot io.Reader) {
	r.t.Helper()
	restored, err := state.Decode(snapshot)
	if err != nil {
		r.t.Fatalf("restore a snapshot: %v", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state = restored
}
