package sizing

import (
	"maps"
	"slices"
	"testing"
	"time"

	"slipway/api"
	phases "slipway/api/pools"
	"slipway/raftstore/state"
)

// fullPool returns a pool that has n1, which takes no more processes, and as many machines as it may have.
func fullPool(t *testing.T, machines int) (*growing, []api.NodeID) {
	g := grow(t, 1)
	g.cloud.honest = true
	g.play("cordon n1")
	growth := &phases.Growth{Min: machines, Max: machines + 1, Provider: phases.Command, Program: "/cloud", Idle: time.Hour}
	if err := g.Apply(state.SetGrowth{Pool: api.DefaultPool, Growth: growth}); err != nil {
		t.Fatal(err)
	}
	g.pass(5 * time.Minute)
	g.eligibleAre(machines)
	return g, slices.Sorted(maps.Keys(g.cloud.machines))
}

// deployOnThePool first moves the app off n1, because a new volume is created where the old copies' files are.
func (g *growing) deployOnThePool(services string) {
	g.play("release two web=1")
	g.play("promote two")
	g.pass(time.Minute)
	g.play("release three " + services)
	g.play("promote three")
	g.pass(time.Minute)
}

func (g *growing) powerOff(ids []api.NodeID) {
	for _, id := range ids {
		g.End(id)
		if err := g.Apply(state.SetNodeStatus{Node: id, Status: api.NodeDown}); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *growing) eligibleAre(want int) {
	g.t.Helper()
	all := slices.DeleteFunc(slices.Collect(g.State.View().Nodes()), func(n *api.Node) bool { return !n.Eligible() })
	if len(all) != want {
		g.t.Fatalf("%d nodes take processes, want %d; next: %s", len(all), want, g.next)
	}
}

func (g *growing) removedAre(ids []api.NodeID, want int) {
	g.t.Helper()
	if left := slices.DeleteFunc(slices.Clone(ids), g.State.View().Removed); len(ids)-len(left) != want {
		g.t.Fatalf("of %q, %q are left; want %d removed", ids, left, want)
	}
}

// TestVanishedMachinesAreReplaced: also the one with a volume, although its node stays on record.
func TestVanishedMachinesAreReplaced(t *testing.T) {
	for release, removed := range map[string]int{"web=2": 2, "web=1 volume": 1} {
		g, ids := fullPool(t, 2)
		g.deployOnThePool(release)
		g.powerOff(ids)
		clear(g.cloud.machines)
		g.pass(5 * time.Minute)
		g.eligibleAre(2)
		g.removedAre(ids, removed)
	}
}

func TestManyListedMachinesThatAreDownAreReplacedSlowly(t *testing.T) {
	g, ids := fullPool(t, 3)
	g.powerOff(ids)
	g.pass(59 * time.Minute)
	g.removedAre(ids, 0)
	g.pass(2 * time.Minute)
	g.removedAre(ids, 1)
	g.pass(10 * time.Minute)
	g.eligibleAre(3)
}

func TestUnreachableMachinesAreReplaced(t *testing.T) {
	for vanished, after := range map[bool]time.Duration{true: 5 * time.Minute, false: 75 * time.Minute} {
		g, ids := fullPool(t, 2)
		for _, id := range ids {
			g.End(id)
			if err := g.Apply(state.MarkSilent{Node: id, From: api.NodeReady, To: api.NodeUnreachable}); err != nil {
				t.Fatal(err)
			}
		}
		if vanished {
			clear(g.cloud.machines)
		}
		g.pass(after / 10)
		g.removedAre(ids, 0)
		g.pass(after - after/10)
		g.removedAre(ids, 2)
		g.eligibleAre(2)
	}
}

func (g *growing) breakEngines(ids []api.NodeID) {
	hung := api.NodeConditions{{Part: api.NodeEngine, Reason: "hung", Effect: api.NodeEffectUnusable}}
	for _, id := range ids {
		if err := g.Apply(state.SetConditions{Node: id, Conditions: hung}); err != nil {
			g.t.Fatal(err)
		}
	}
}

func TestUnusableMachinesAreReplaced(t *testing.T) {
	for broken, after := range map[int]time.Duration{1: 10 * time.Minute, 3: time.Hour} {
		g, ids := fullPool(t, 3)
		g.breakEngines(ids[:broken])
		g.pass(after - time.Minute)
		g.removedAre(ids, 0)
		g.pass(2 * time.Minute)
		g.removedAre(ids, 1)
		g.pass(15 * time.Minute)
		g.eligibleAre(3)
	}
}

func TestAnUnusableMachineWithDataStays(t *testing.T) {
	g, ids := fullPool(t, 1)
	g.deployOnThePool("web=1 volume")
	g.breakEngines(ids)
	g.pass(12 * time.Minute)
	if n, ok := g.State.View().Node(ids[0]); !ok || n.Draining {
		t.Errorf("the node is given up: %+v", n)
	}
}
