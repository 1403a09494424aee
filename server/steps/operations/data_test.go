package operations

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestTheOldCopyIsAnObstacleOnlyOnASilentNode(t *testing.T) {
	key := api.ServiceKey{App: "shop", Service: "db"}
	s := statetest.New(t)
	s.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1, Memory: 1}}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{Name: "db"}}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}})
	obstacle := func(text string, reason api.Reason) *api.Blocker {
		s.Must(state.ApplyPlan{
			Waiting: map[api.ServiceKey]string{key: text}, Reasons: map[api.ServiceKey]api.Reason{key: reason},
		})
		restored := []*api.VolumeRecord{{App: key.App, Service: key.Service}}
		return settling(s.View(), api.Operation{}, restored, unsettled).WaitsFor
	}
	if obstacle("not enough memory", "") == nil {
		t.Error("a lack of memory is not reported")
	}
	if b := obstacle("the previous copy has not ended", api.ReasonRestarts); b != nil {
		t.Errorf("an ordinary restart waits for %+v", b)
	}
	s.Must(state.SetNodeStatus{Node: "n1", Status: api.NodeUnreachable})
	if obstacle("the previous copy has not ended", api.ReasonRestarts) == nil {
		t.Error("a copy that cannot be stopped is not reported")
	}
}

func unsettled(*api.VolumeRecord) (*api.Course, time.Time) { return &api.Course{}, time.Time{} }
