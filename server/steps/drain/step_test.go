package drain

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// TestOnlyAgentsLeave: on a draining node, this step stops only the copies that run once on every node. The rollout
// replaces other copies, and one-offs run to their end.
func TestOnlyAgentsLeave(t *testing.T) {
	s := statetest.NewWith(t, statetest.Options{Tick: time.Second})
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	s.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{Name: "web"}, {Name: "logs", Agent: true}}}})
	for _, id := range []api.NodeID{"n1", "n2"} {
		s.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 1, Memory: 1}}})
		for _, p := range []api.Process{
			{Service: "web", Kind: api.KindService}, {Service: "logs", Kind: api.KindService}, {Service: "logs", Kind: api.KindRun},
		} {
			p.ID = api.ProcessID(fmt.Sprint(id, "-", p.Service, "-", p.Kind))
			p.App, p.Release, p.Slot = "shop", "R1", 1
			if id == "n2" {
				p.Slot = 2
			}
			s.Must(state.CreateProcess{Process: p})
			s.Must(state.ApplyPlan{Assign: []api.Assign{{Process: p.ID, Node: id}}})
		}
	}
	if cmds, _ := Step(s.View(), state.Everything(), steps.Input{}); len(cmds) > 0 {
		t.Fatalf("no node drains: %+v", cmds)
	}
	yes := true
	s.Must(state.UpdateNode{Node: "n1", Draining: &yes})
	cmds, _ := Step(s.View(), state.Everything(), steps.Input{})
	want := state.StopProcess{Process: "n1-logs-service", Cause: api.StopDrain, Reason: "node n1 is draining"}
	if len(cmds) != 1 || cmds[0] != want {
		t.Fatalf("decided %+v, want %+v", cmds, want)
	}
	s.Must(cmds[0])
	if cmds, _ := Step(s.View(), state.Everything(), steps.Input{}); len(cmds) > 0 {
		t.Fatalf("decided again: %+v", cmds)
	}
}
