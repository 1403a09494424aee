package passwords

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// shop is an app whose database has run on n1.
type shop struct {
	*statetest.Rack
	t *testing.T
}

var database = api.ServiceKey{App: "shop", Service: "resource-db"}

func newShop(t *testing.T) *shop {
	s := &shop{statetest.New(t), t}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	for _, id := range []api.NodeID{"n1", "n2"} {
		s.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	}
	spec := api.ServiceSpec{Name: database.Service, Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	s.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}}},
		state.SetWant{Key: database, Want: []api.Want{{Release: "R1", Count: 1}}})
	s.start("p1")
	return s
}

func (s *shop) start(id api.ProcessID) {
	s.t.Helper()
	s.Must(state.ApplyPlan{Place: []api.Group{{Key: database, Release: "R1", Copies: []api.Copy{{ID: id, Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
			id: {State: api.StateRunning, Started: time.Unix(1e9, 0), Health: api.HealthHealthy, Addr: "10.88.0.2"}}))
}

func (s *shop) end(id api.ProcessID) {
	s.t.Helper()
	s.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{id: {State: api.StateExited, Started: time.Unix(1e9, 0)}}))
}

func (s *shop) record() *api.VolumeRecord { return s.View().VolumesOf(database)[0] }

func (s *shop) addStandby() {
	s.t.Helper()
	s.Must(state.AddStandby{Database: state.DatabaseOf(s.record()), Node: "n2", Suffix: "two"})
}

func TestAPrimaryIsToldWhenItsRoleIsConfirmed(t *testing.T) {
	s := newShop(t)
	s.addStandby()
	s.end("p1")
	s.start("p2")
	if p := Server(s.View(), s.record()); p != nil {
		t.Errorf("%s is told while it is held", p.ID)
	}
	s.Must(state.ConfirmStandbys{Database: state.DatabaseOf(s.record())})
	if p := Server(s.View(), s.record()); p == nil || p.ID != "p2" {
		t.Errorf("after that, %+v is told", p)
	}
}
