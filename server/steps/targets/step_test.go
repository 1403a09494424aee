package targets

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestStep: nodes that are ready are registered, those that drain are removed, and the last one that works stays.
func TestStep(t *testing.T) {
	healthy := func(id string) Target { return Target{ID: id, Port: 443, Healthy: true} }
	for _, c := range []struct {
		name   string
		drains []api.NodeID
		group  Group
		want   string
		held   string // the nodes that may not end yet
	}{
		{"new group", nil, Group{}, "register [i-a i-b]", ""},
		{"all there", nil, Group{Targets: []Target{healthy("i-a"), healthy("i-b"), healthy("i-other")}}, "", "ab"},
		{"one drains", []api.NodeID{"a"}, Group{Targets: []Target{healthy("i-a"), healthy("i-b")}}, "remove [i-a]", "ab"},
		{"it has connections", []api.NodeID{"a"}, Group{Targets: []Target{{ID: "i-a", Leaving: true}, healthy("i-b")}}, "", "a"},
		{"its drain was ended", nil, Group{Targets: []Target{{ID: "i-a", Leaving: true}, healthy("i-b")}}, "register [i-a]", "a"},
		{"both drain", []api.NodeID{"a", "b"}, Group{Targets: []Target{healthy("i-a"), {ID: "i-b", Port: 443}}}, "remove [i-b]", "b"},
		{"the last one", []api.NodeID{"a", "b"}, Group{Targets: []Target{healthy("i-a")}}, "", ""},
		{"by address", nil, Group{ByAddress: true}, "register [10.0.0.1 10.0.0.2]", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := statetest.NewWith(t, statetest.Options{Clock: time.Now})
			for i, id := range []api.NodeID{"a", "b"} {
				r.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), BootID: "1", Router: true, Capacity: api.Amount{CPU: 1, Memory: 1},
					Addr: fmt.Sprintf("10.0.0.%d", i+1), Attributes: map[string]string{api.AttributeInstance: "i-" + string(id)}}})
			}
			for _, id := range c.drains {
				r.Must(state.UpdateNode{Node: id, Draining: new(true)})
			}
			p, got, held := Step(r.View(), api.DefaultPool, c.group), "", ""
			if len(p.Register) > 0 {
				got = fmt.Sprintf("register %s", p.Register)
			}
			for _, gone := range p.Deregister {
				got += fmt.Sprintf("remove [%s]", gone.ID)
			}
			for n := range r.View().Nodes() {
				if Holds(n, c.group) {
					held += string(n.ID)
				}
			}
			if got != c.want || held != c.held {
				t.Errorf("it does %q, want %q; %q may not end, want %q", got, c.want, held, c.held)
			}
		})
	}
}
