package pools

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pools"
	"slipway/raftstore/state"
)

// TestATaskKeepsItsMachine: whatever phase the machine has reached, it goes on towards its end only after the task.
func TestATaskKeepsItsMachine(t *testing.T) {
	s := newShop(t)
	next := func(from pools.Phase) pools.Phase {
		m := pools.Machine{ID: "n2", Phase: from, Since: time.Unix(1e9, 0)}
		decision := &step{v: s.View(), f: &state.Fleet{Machines: []state.FleetMachine{{Machine: m}}},
			Input: Input{Now: time.Unix(1e9+3600, 0), Missing: func(Trial) (int, error) { return 0, nil }}}
		n, _ := s.View().Node("n2")
		if decision.f.Pool = n.Pool; from == pools.Ready || from == pools.Unneeded {
			decision.shrink(decision.count(), nil, 0)
		} else {
			decision.empty(&m, &api.Node{ID: "n2", Draining: true})
		}
		if len(decision.plan.Acts) == 0 {
			return from
		}
		return decision.plan.Acts[0].Move.To
	}
	check := func(when string, want map[pools.Phase]pools.Phase) {
		for from, to := range want {
			if got := next(from); got != to {
				t.Errorf("%s, a machine goes from %s to %s, want %s", when, from, got, to)
			}
		}
	}
	s.Must(state.CreateJob{Job: state.NewJob("J1", "shop", api.JobSpec{}, &api.ServiceSpec{Name: "work"})},
		state.StartTasks{Job: "J1", On: []api.Assign{{Process: "ptask", Node: "n2"}}})
	check("with a task", map[pools.Phase]pools.Phase{pools.Ready: pools.Ready, pools.Unneeded: pools.Ready,
		pools.Cordoned: pools.Cordoned, pools.Drained: pools.Drained})
	s.Must(state.Reporting("n2", map[api.ProcessID]api.ProcessStatus{"ptask": {State: api.StateExited}}))
	check("after it", map[pools.Phase]pools.Phase{pools.Ready: pools.Unneeded, pools.Unneeded: pools.Cordoned,
		pools.Cordoned: pools.Drained, pools.Drained: pools.Removing})
}
