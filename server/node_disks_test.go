package server

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/diskquery"
	"slipway/raftstore/state"
)

func TestReplacedVolumesCountAsDeleted(t *testing.T) {
	s := state.New()
	now := time.Unix(1e9, 0)
	key := api.ServiceKey{App: "shop", Service: "web"}
	apply := func(commands ...state.Command) {
		for _, c := range commands {
			if r := s.Apply(s.View().Index()+1, state.Entry{At: now, Command: c}); r.Err != nil || len(r.Dropped) > 0 {
				t.Fatalf("%s: %v, dropped %q", c.Type(), r.Err, r.Dropped)
			}
		}
	}
	owns := func(node api.NodeID, want diskquery.Owner) {
		t.Helper()
		if got := volumeOwners(s.View(), node).Of("shop/web/data"); got != want {
			t.Errorf("on %s the owner is %+v, want %+v", node, got, want)
		}
	}
	apply(state.RaiseFormat{To: state.FormatVolumes}, state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop",
			Services: []api.ServiceSpec{{Name: "web", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}}}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p1": {State: api.StateRunning, Started: now}}))
	owns("n1", diskquery.Owner{Kind: api.DiskVolumes, App: "shop"})
	owns("n2", diskquery.Owner{Kind: api.DiskVolumes})
	apply(state.SetNodeStatus{Node: "n1", Status: api.NodeDown},
		state.GiveUpVolume{App: "shop", Volume: s.View().VolumesOf(key)[0].ID, Suffix: "b"})
	owns("n1", diskquery.Owner{Kind: api.DiskDeleted, App: "shop"})
}
