package pools

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pools"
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

// becomes checks the next phase of a machine that was drained an hour ago.
func (s *shop) becomes(n api.Node, want pools.Phase) {
	s.t.Helper()
	n.Draining = true
	decision := &step{Input: Input{Now: time.Unix(1e9+3600, 0)}, v: s.View(), f: &state.Fleet{}}
	decision.empty(&pools.Machine{ID: n.ID, Phase: pools.Drained, Since: time.Unix(1e9, 0)}, &n)
	if acts := decision.plan.Acts; len(acts) != 1 || acts[0].Move.To != want {
		s.t.Errorf("got %+v, want %s", acts, want)
	}
}

func TestAnAppDeletedDuringTheDrainKeepsTheMachine(t *testing.T) {
	s := newShop(t)
	s.Must(state.DeleteApp{App: "shop"})
	s.end("p1")
	s.Must(state.Reap{Apps: []api.AppName{"shop"}})
	s.becomes(api.Node{ID: "n1"}, pools.Ready)
	s.becomes(api.Node{ID: "n1", Ending: "its provider ends it"}, pools.Removing)
}

func TestAServiceThatHasNotResumedKeepsItsWayBack(t *testing.T) {
	s := newShop(t)
	id := s.record().ID
	s.Must(state.BeginMove{App: "shop", Volume: id, Node: "n2", Suffix: "two"},
		state.StartMove{App: "shop", Volume: id, Generation: 2}, state.PauseMove{App: "shop", Volume: id, Generation: 2})
	s.end("p1")
	s.Must(state.EndMove{App: "shop", Volume: id, Generation: 2})
	s.becomes(api.Node{ID: "n1"}, pools.Ready)
	s.Must(state.SetWant{Key: database})
	s.becomes(api.Node{ID: "n1"}, pools.Removing)
}

func TestAStandbyThatCountsKeepsTheMachine(t *testing.T) {
	s := newShop(t)
	s.addStandby()
	s.becomes(api.Node{ID: "n2"}, pools.Removing)
	s.Must(state.SetStandby{Database: state.DatabaseOf(s.record()), Standby: 2, Status: api.StandbySync})
	s.becomes(api.Node{ID: "n2"}, pools.Ready)
}

// runShipper adds an app with a service that runs on every node, and has started on its volume on n2.
func (s *shop) runShipper(backups int) {
	s.t.Helper()
	key := api.ServiceKey{App: "logs", Service: "shipper"}
	spec := api.ServiceSpec{Name: key.Service, Agent: true, Backups: backups, Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	report := func(status api.ProcessStatus) state.Command {
		return state.Reporting("n2", map[api.ProcessID]api.ProcessStatus{"p2": status})
	}
	s.Must(state.CreateApp{App: api.App{Name: "logs"}}, state.CreateBuild{Build: api.Build{ID: "B2", App: "logs"}},
		state.CreateRelease{Release: api.Release{ID: "R2", App: "logs", Build: "B2", Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "logs", Release: "R2"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D2", Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "R2", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R2", Copies: []api.Copy{{ID: "p2", Slot: 1, Node: "n2"}}}}},
		report(api.ProcessStatus{State: api.StateRunning, Started: time.Unix(1e9, 0)}),
		report(api.ProcessStatus{State: api.StateExited, Started: time.Unix(1e9, 0)}))
	if all := s.View().Volumes("logs"); len(all) != 1 || !all[0].PerNode || len(all[0].Current.Used) == 0 {
		s.t.Fatalf("the volumes are %+v", all)
	}
}

func TestPerNodeVolumesWithoutBackupsGoWithTheMachine(t *testing.T) {
	s := newShop(t)
	s.runShipper(-1)
	s.becomes(api.Node{ID: "n2"}, pools.Removing)
}

func TestAMachineThatItsProviderEndsDoesNotWaitLongForABackup(t *testing.T) {
	s := newShop(t)
	s.runShipper(0)
	s.Must(state.BeginVolumeBackup{App: "logs", Volume: s.View().Volumes("logs")[0].ID, Backup: "K1"})
	s.becomes(api.Node{ID: "n2", Ending: "its provider ends it"}, pools.Removing)
}

// The machine goes and says what it takes with it. If the app comes back, its backup waits for the next node.
func TestPerNodeVolumesOfADeletedAppGoWithTheMachine(t *testing.T) {
	s := newShop(t)
	s.runShipper(0)
	id := s.View().Volumes("logs")[0].ID
	s.Must(state.BeginVolumeBackup{App: "logs", Volume: id, Backup: "K1"},
		state.EndVolumeBackup{App: "logs", Volume: id, Backup: api.VolumeBackup{ID: "K1", Status: api.BackupProved}},
		state.DeleteApp{App: "logs"}, state.Reap{Apps: []api.AppName{"logs"}})
	s.becomes(api.Node{ID: "n2"}, pools.Removing)
	if note := (&step{v: s.View()}).unsavedNote(&pools.Machine{ID: "n2"}); !strings.Contains(note, "shipper of the deleted app logs") {
		t.Errorf("the reason ends with %q", note)
	}
	s.Must(state.UpdateNode{Node: "n2", Draining: new(true)}, state.RemoveNode{Node: "n2"},
		state.UndeleteApp{App: "logs", Deployment: "D3"})
	if r, ok := s.View().Volume("logs", id); !ok || r.Current.Node != "" || len(r.Backups) != 1 {
		t.Errorf("the record is %+v", r)
	}
}

func TestAPoolSaysWhatKeepsAMachine(t *testing.T) {
	s := newShop(t)
	s.Must(state.DeleteApp{App: "shop"})
	s.end("p1")
	s.Must(state.Reap{Apps: []api.AppName{"shop"}})
	n, _ := s.View().Node("n1")
	f := &state.Fleet{Pool: n.Pool, Machines: []state.FleetMachine{{Machine: pools.Machine{ID: "n1", Phase: pools.Ready}}}}
	for missing, want := range []string{"could do without n1, but it has data of the deleted app shop", "it needs its 2 nodes"} {
		decision := &step{v: s.View(), f: f, Input: Input{Missing: func(Trial) (int, error) { return missing, nil }}}
		if decision.shrink(decision.count(), nil, 0); !strings.Contains(decision.plan.Next, want) {
			t.Errorf("next: %s; want %q", decision.plan.Next, want)
		}
	}
}
