package dispatch

import (
	"context"
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestWhoGetsALease(t *testing.T) {
	st := statetest.New(t)
	join := func(id api.NodeID) {
		st.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	}
	specs := []api.ServiceSpec{{Name: "web"}, {Name: "one", Singleton: true},
		{Name: "db", Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}},
		{Name: "free", Singleton: true, NoLease: true}}
	st.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: specs}})
	join("n1")
	for _, spec := range specs {
		key := api.ServiceKey{App: "shop", Service: spec.Name}
		copies := []api.Copy{{ID: api.ProcessID("p" + spec.Name), Slot: 1, Node: "n1"}}
		st.Must(state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
			state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: copies}}})
	}
	var deposed error
	s := New(Config{Authorize: func(context.Context, api.NodeID) error { return nil }, Leader: func() string { return "" },
		ConfirmedView: func(context.Context) (*state.View, error) { return st.View(), deposed }})
	expect := func(when, want string) {
		r, err := s.RenewLease(t.Context(), &pb.RenewLeaseRequest{Node: "n1"})
		if got := fmt.Sprint(r.GetLeased(), r.GetExempt(), err == nil); got != want {
			t.Errorf("%s: %s, want %s; %v", when, got, want, err)
		}
	}
	expect("from a follower", "[] [] false")
	s.docs = &sharedDocs{}
	expect("on the only node", "[] [pdb pone] true")
	join("n2")
	expect("beside another node", "[pone] [pdb] true")
	healthy := api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Started: time.Unix(1, 0),
		Addr: "10.0.0.2"}
	st.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"pdb": healthy}), state.SetReady{Ready: []api.ProcessID{"pdb"}})
	db, _ := st.View().Process("pdb")
	st.Must(state.AddStandby{Database: state.DatabaseOf(st.View().VolumesOf(db.Key())[0]), Node: "n2", Suffix: "b"})
	expect("with a standby", "[pone] [] true")
	if a, err := assignment(st.View(), db, plain{}); err != nil || !a.Replicated {
		t.Errorf("the primary is replicated: %v, %v", a.Replicated, err)
	}
	deposed = api.Errorf(api.CodeNotLeader, "no majority")
	expect("from a deposed leader", "[] [] false")
	deposed = nil
	st.Must(state.MarkSilent{Node: "n1", From: api.NodeReady, To: api.NodeUnreachable})
	expect("on an unreachable node", "[] [] false")
}
