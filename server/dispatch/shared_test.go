package dispatch

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestStickyKeysReachAgents: routers get the rack's keys for session cookies together with the route table.
func TestStickyKeysReachAgents(t *testing.T) {
	d := &sharedDocs{servers: func() *pb.Servers { return nil }, sticky: func() [][]byte { return [][]byte{[]byte("new"), []byte("old")} }}
	d.setView(statetest.New(t).View(), state.Everything())
	d.write()
	table, err := pb.Unmarshal[api.RouteTable](d.routes.GetRoutes().Table)
	if err != nil || fmt.Sprintf("%s", table.StickyKeys) != "[new old]" {
		t.Errorf("agents are told of the keys %s, %v", table.StickyKeys, err)
	}
}

// TestAgentsLearnWhatAppsWantOfTheirLines: as soon as a release is deployed, how long its lines are kept and where they
// go.
func TestAgentsLearnWhatAppsWantOfTheirLines(t *testing.T) {
	s, server := statetest.NewWith(t, statetest.Options{Tick: time.Second}), New(Config{Secrets: plain{}})
	d := &sharedDocs{servers: func() *pb.Servers { return nil }, sticky: func() [][]byte { return nil }, allDrains: server.drains}
	told := func(c state.Command) (list []api.DrainAssignment) {
		t.Helper()
		res := s.Must(c)
		d.setView(s.View(), res.Changes)
		d.write()
		for _, doc := range d.drains.GetDrains().GetDrain() {
			a, err := pb.Unmarshal[api.DrainAssignment](doc)
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, a)
		}
		return list
	}
	told(state.CreateApp{App: api.App{Name: "shop"}})
	services := []api.ServiceSpec{{Name: "web"}}
	if got := told(state.CreateRelease{Release: api.Release{
		ID: "R1", App: "shop", Services: services, Logs: &api.LogPolicy{Days: 3},
		Drains: []api.ReleaseDrain{{Resource: "lines", URL: "tls://logs.test", Created: time.Unix(1, 0)}},
	}}); len(got) != 0 {
		t.Errorf("before the deployment, agents get %+v", got)
	}
	got := told(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
	if len(got) != 2 || got[0].App != "shop" || got[0].Keep == nil || got[0].Keep.Days != 3 ||
		got[1].Name != "shop.lines" || got[1].App != "shop" || got[1].Target.URL != "tls://logs.test" || got[1].Version == 0 {
		t.Errorf("agents get %+v", got)
	}
	told(state.CreateRelease{Release: api.Release{ID: "R2", App: "shop", Services: services}})
	if got := told(state.CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "shop", Release: "R2"}}); len(got) != 0 {
		t.Errorf("without the resource, agents still get %+v", got)
	}
}

// TestAMachineThatJoinedAgainIsOnePeer: its address has two nodes then, and agents refuse the second. So they get the one
// that is up, whichever changed last. If both are down or both are up, nobody knows which is right.
func TestAMachineThatJoinedAgainIsOnePeer(t *testing.T) {
	s, d := statetest.New(t), &sharedDocs{servers: func() *pb.Servers { return nil }, sticky: func() [][]byte { return nil }}
	tell := func(c state.Command) string {
		t.Helper()
		res := s.Must(c)
		d.setView(s.View(), res.Changes)
		d.write()
		return fmt.Sprint(slices.Sorted(maps.Keys(d.peers.all)))
	}
	join := func(id api.NodeID) state.Command {
		return state.RegisterNode{Node: api.Node{ID: id, Name: "one", Addr: "192.0.2.1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}}
	}
	down := func(id api.NodeID) state.Command {
		return state.SetNodeStatus{Node: id, Status: api.NodeDown, Reason: "silent"}
	}
	tell(state.ConfigureRack{Rack: state.Rack{Name: "shop", Domain: "shop.test", Network: "10.0.0.0/8"}})
	for _, c := range []struct {
		command state.Command
		want    string
	}{
		{join("nold"), "[nold]"}, {join("nnew"), "[nnew nold]"}, {down("nold"), "[nnew]"},
		{down("nnew"), "[nnew nold]"}, {join("nnew"), "[nnew]"}, {state.RemoveNode{Node: "nold"}, "[nnew]"},
	} {
		if got := tell(c.command); got != c.want {
			t.Errorf("after %+v, the peers are %s, want %s", c.command, got, c.want)
		}
	}
}

// TestManyNodesWithOneAddress: a change of one of them hardly ever concerns the others. Otherwise a leader would need
// seconds to list thousands of nodes behind one address.
func TestManyNodesWithOneAddress(t *testing.T) {
	var a addresses
	const nodes = 1000
	moved := 0
	for _, up := range []bool{true, false} {
		for i := range nodes {
			moved += len(a.set(api.NodeID(fmt.Sprint("n", i)), "192.0.2.1", up))
		}
	}
	if moved >= nodes { // only the last one that goes down
		t.Errorf("%d changes concerned %d other nodes", 2*nodes, moved)
	}
	if a.set("n0", "", false); len(a.nodes) != nodes-1 || a.replaced("n0") {
		t.Errorf("a node that is gone is still known: %d nodes", len(a.nodes))
	}
}
