package dispatch

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/delta"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestBarrier: a router of 0.2 gives a host to the first route that has it. For each host that it would serve wrongly,
// that is one without targets.
func TestBarrier(t *testing.T) {
	s, key := statetest.New(t), func(service api.ServiceName) api.ServiceKey { return api.ServiceKey{App: "shop", Service: service} }
	plain := api.Route{Key: key("plain"), Hosts: []string{"plain.test", "half.test", "*.wild.test"}}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.SetRoutes{App: "shop", Routes: []api.Route{plain}})
	if routes := routeTable(s.View()).Routes; len(routes) != 1 {
		t.Fatalf("a plain table has %+v", routes)
	}
	s.Must(state.AddDomains{Key: key("web"), Hosts: []string{"b.wild.test", "customer.test"}},
		state.SetRoutes{App: "shop", Routes: []api.Route{
			plain, {Key: key("web"), Hosts: []string{"main.test"}, Main: true},
			{Key: key("admin"), Hosts: []string{"admin.test"}, HTTP: &api.HTTP{ForwardAuth: &api.ForwardAuth{}}},
			{Key: key("api"), Hosts: []string{"api.test"},
				Paths: []api.HostPath{{Path: "/a"}, {Host: "half.test", Path: "/a"}, {Host: "a.wild.test", Path: "/a"}}},
		}})
	first, want := routeTable(s.View()).Routes[0], []string{"a.wild.test", "admin.test", "b.wild.test", "half.test", "main.test"}
	if !first.Barrier || len(first.Targets) != 0 || !slices.Equal(first.Hosts, want) {
		t.Errorf("the first route is %+v, want a barrier for %q", first, want)
	}
}

// TestRoutesAsChanges: one more domain among thousands costs a few bytes. An agent of 0.2 gets the whole table.
func TestRoutesAsChanges(t *testing.T) {
	s, add := statetest.New(t), state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}}
	for i := range 5000 {
		add.Hosts = append(add.Hosts, fmt.Sprintf("www.customer-%d.test", i*7919))
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}}, add)
	docs := &sharedDocs{servers: func() *pb.Servers { return &pb.Servers{} }, sticky: func() [][]byte { return nil }}
	send := func(has *sentState) *pb.Routes {
		docs.setView(s.View(), state.Changes{All: true})
		docs.write()
		_, before, _ := docs.updates(has, true)
		has.whole = true
		return before[0].GetRoutes()
	}
	now, old := &sentState{takesRoutes: true}, &sentState{}
	first := send(now)
	send(old)
	s.Must(state.AddDomains{Key: add.Key, Hosts: []string{"new.test"}})
	change, whole := send(now), send(old)
	table, err := delta.Apply(first.Table, change.Change)
	if err != nil || len(change.Table)+len(change.Change) > 500 || !bytes.Equal(table, whole.Table) || !bytes.Contains(table, []byte("new.test")) {
		t.Errorf("a change of %d+%d bytes for a table of %d: %v", len(change.Table), len(change.Change), len(whole.Table), err)
	}
}
