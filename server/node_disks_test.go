package server

import (
	"testing"

	"slipway/api"
	"slipway/internal/diskquery"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestReplacedVolumesCountAsDeleted(t *testing.T) {
	s := statetest.New(t)
	key := api.ServiceKey{App: "shop", Service: "web"}
	owns := func(node api.NodeID, want diskquery.Owner) {
		t.Helper()
		if got := volumeOwners(s.View(), node).Of("shop/web/data"); got != want {
			t.Errorf("on %s the owner is %+v, want %+v", node, got, want)
		}
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop",
			Services: []api.ServiceSpec{{Name: "web", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}}}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p1": {State: api.StateRunning, Started: s.Now}}))
	owns("n1", diskquery.Owner{Kind: api.DiskVolumes, App: "shop"})
	owns("n2", diskquery.Owner{Kind: api.DiskVolumes})
	s.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeDown},
		state.GiveUpVolume{App: "shop", Volume: s.View().VolumesOf(key)[0].ID, Suffix: "b"})
	owns("n1", diskquery.Owner{Kind: api.DiskDeleted, App: "shop"})
}
