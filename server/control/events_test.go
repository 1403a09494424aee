package control_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server"
	"slipway/server/control"
)

// updates is a store that sends the given updates and then ends.
type updates struct {
	*fixture
	next []raftstore.Update
}

// Subscribe implements control.Store.
func (u updates) Subscribe(context.Context) (*state.View, <-chan raftstore.Update) {
	out := make(chan raftstore.Update, len(u.next))
	for _, one := range u.next {
		out <- one
	}
	close(out)
	return u.View(), out
}

// TestMissingEventsAreSaid: a client that follows events is told when some are missing, whatever the reason is.
func TestMissingEventsAreSaid(t *testing.T) {
	f := newFixture(t)
	event := func(typ string) []api.Event { return []api.Event{{Index: 100, Type: typ}} }
	store := updates{f, []raftstore.Update{
		{Events: event("one")}, {Lost: 3, Events: event("two")}, {Gap: true, Events: event("three")}, {Events: event("four")},
	}}
	s := control.New(control.Config{Store: store, Callers: &caller{admin: true}, Scheduler: server.Planner{}, Now: func() time.Time { return now }})
	stream := &eventStream{ctx: t.Context()}
	_ = s.Events(&pb.EventsRequest{}, stream) // ends with the updates
	want := []string{"one", api.EventsLost, "two", api.EventsLost, "three", "four"}
	if !slices.Equal(stream.got, want) {
		t.Errorf("events %q, want %q", stream.got, want)
	}
}

// behind is a replica that has not applied its whole log until Linearizable is called.
type behind struct {
	updates
	caughtUp bool
}

// Linearizable implements control.Store.
func (b *behind) Linearizable(ctx context.Context) (*state.View, error) {
	b.caughtUp = true
	return b.updates.Linearizable(ctx)
}

// Subscribe implements control.Store.
func (b *behind) Subscribe(ctx context.Context) (*state.View, <-chan raftstore.Update) {
	if !b.caughtUp {
		b.next = []raftstore.Update{{Lost: 5000}} // it applies old entries faster than anybody can read
	}
	return b.updates.Subscribe(ctx)
}

// TestEventsBeginOnceAServerHasCaughtUp: a server that has just started applies its log first, and only then sends new
// events.
func TestEventsBeginOnceAServerHasCaughtUp(t *testing.T) {
	f := newFixture(t)
	store := &behind{updates: updates{f, []raftstore.Update{{Events: []api.Event{{Index: 100, Type: "one"}}}}}}
	s := control.New(control.Config{Store: store, Callers: &caller{admin: true}, Scheduler: server.Planner{}, Now: func() time.Time { return now }})
	stream := &eventStream{ctx: t.Context()}
	_ = s.Events(&pb.EventsRequest{}, stream) // ends with the updates
	if want := []string{"one"}; !slices.Equal(stream.got, want) {
		t.Errorf("events %q, want %q", stream.got, want)
	}
}

// TestANewKindOfEventIsOnlyForAdmins until somebody decides who else may see it.
func TestANewKindOfEventIsOnlyForAdmins(t *testing.T) {
	store := updates{newFixture(t), []raftstore.Update{{Events: []api.Event{
		{Index: 100, Type: "invention.made"}, {Index: 100, Type: "token.created"}, {Index: 100, Type: "node.down"},
	}}}}
	s := control.New(control.Config{Store: store, Callers: &caller{}, Scheduler: server.Planner{}, Now: func() time.Time { return now }})
	stream := &eventStream{ctx: t.Context()}
	_ = s.Events(&pb.EventsRequest{}, stream) // ends with the updates
	if want := []string{"node.down"}; !slices.Equal(stream.got, want) {
		t.Errorf("events %q, want %q", stream.got, want)
	}
}
