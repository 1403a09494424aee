package dispatch

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// TestANodeLearnsSinceWhenAGenerationIsInUse: so it can refuse an older one, if the servers forget this one.
func TestANodeLearnsSinceWhenAGenerationIsInUse(t *testing.T) {
	s, key := statetest.New(t), api.ServiceKey{App: "shop", Service: "web"}
	start := func(id api.ProcessID, node api.NodeID) api.Assignment {
		s.Must(state.RegisterNode{Node: api.Node{ID: node, Name: string(node), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
			state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: id, Slot: 1, Node: node}}}}},
			state.Reporting(node, map[api.ProcessID]api.ProcessStatus{id: {State: api.StateRunning, Started: s.Now}}))
		p, _ := s.View().Process(id)
		a, err := assignment(s.View(), p, plain{})
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1",
			Services: []api.ServiceSpec{{Name: "web", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}}}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}})
	if got := start("pone", "n1").VolumeState; got.First != "shop" || !got.Since.IsZero() {
		t.Errorf("the first generation: %+v", got)
	}
	s.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown},
		state.GiveUpVolume{App: "shop", Volume: s.View().VolumesOf(key)[0].ID, Suffix: "b"})
	if a := start("ptwo", "n2"); a.Volumes != "shop@b" || a.VolumeState.First != "shop" || !a.VolumeState.Since.Equal(s.Now) {
		t.Errorf("generation %s: %+v", a.Volumes, a.VolumeState)
	}
}
