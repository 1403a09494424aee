package dispatch

import (
	"encoding/json"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// oneDatabase is an app whose database has run on n1.
type oneDatabase struct {
	*statetest.Rack
	t *testing.T
}

var databaseKey = api.ServiceKey{App: "shop", Service: "resource-db"}

func newDatabase(t *testing.T) *oneDatabase {
	s := &oneDatabase{statetest.New(t), t}
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	for _, id := range []api.NodeID{"n1", "n2"} {
		s.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	}
	spec := api.ServiceSpec{Name: databaseKey.Service, Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	s.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}}},
		state.SetWant{Key: databaseKey, Want: []api.Want{{Release: "R1", Count: 1}}})
	s.start("p1")
	return s
}

func (s *oneDatabase) start(id api.ProcessID) {
	s.t.Helper()
	s.Must(state.ApplyPlan{Place: []api.Group{{Key: databaseKey, Release: "R1", Copies: []api.Copy{{ID: id, Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
			id: {State: api.StateRunning, Started: time.Unix(1e9, 0), Health: api.HealthHealthy, Addr: "10.88.0.2"}}))
}

func (s *oneDatabase) record() *api.VolumeRecord { return s.View().VolumesOf(databaseKey)[0] }

func (s *oneDatabase) addStandby() {
	s.t.Helper()
	s.Must(state.AddStandby{Database: state.DatabaseOf(s.record()), Node: "n2", Suffix: "two"})
}

func TestAStandbyClonesWithoutALimit(t *testing.T) {
	s := newDatabase(t)
	s.addStandby()
	p := &api.Process{ID: "s1", App: "shop", Service: databaseKey.Service, Kind: api.KindStandby, Release: "R1", Node: "n2",
		Generation: 2, Ask: api.Amount{Disk: api.GiB}}
	if a, err := assignment(s.View(), p, plain{}); err != nil || a.Ask.Disk != 0 {
		t.Errorf("it clones with %s, %v", a.Ask.Disk, err)
	}
	s.Must(state.SetStandby{Database: state.DatabaseOf(s.record()), Standby: 2, Status: api.StandbyBehind})
	if a, err := assignment(s.View(), p, plain{}); err != nil || a.Ask.Disk != api.GiB {
		t.Errorf("it follows with %s, %v", a.Ask.Disk, err)
	}
}

// withVariables gives each one-off some variables.
type withVariables struct {
	plain
	env map[string]string
}

func (w withVariables) Variables(*api.Process) (map[string]string, error) { return w.env, nil }

func TestARehearsalGetsNoChangedLogin(t *testing.T) {
	s := newDatabase(t)
	sealed, _ := json.Marshal(api.Logins{Former: []string{"f1rst"}, Old: api.ResourceLogin{User: "app", Password: "0ld"},
		New: api.ResourceLogin{User: "app_alternate", Password: "n3w"}})
	s.Must(state.BeginPassword{Key: databaseKey, Number: 1, Sealed: sealed})
	p := &api.Process{ID: "r1", App: "shop", Service: databaseKey.Service, Kind: api.KindRun, Release: "R1",
		Run: &api.RunSpec{Rehearsal: &api.RehearsalRun{Role: api.RehearsesHook}}}
	a, err := assignment(s.View(), p, withVariables{env: map[string]string{api.RehearsalPassword: "fake",
		"URL": "postgres://app_alternate:n3w@db/app", "DB_USER": "app_alternate", "DB_PASS": "n3w", "OTHERS": "f1rst 0ld"}})
	for name, want := range map[string]string{
		"URL": "postgres://app:fake@db/app", "DB_USER": "app", "DB_PASS": "fake", "OTHERS": "fake fake",
	} {
		if err != nil || a.Env[name] != want {
			t.Errorf("%s is %q, %v; want %q", name, a.Env[name], err, want)
		}
	}
}
