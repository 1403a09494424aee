package backups

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

var (
	noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	key  = api.ServiceKey{App: "shop", Service: "resource-db"}
)

// database returns a state with a database that has run since noon, and a function that applies further commands to it.
func database(t *testing.T, spec api.ServiceSpec) *statetest.Rack {
	t.Helper()
	st := statetest.NewWith(t, statetest.Options{Now: noon, Actor: "rack"})
	spec.Name = key.Service
	st.Must(
		state.CreateApp{App: api.App{Name: key.App}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "one", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: key.App, Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: key.App, Release: "R1"}},
		state.CreateProcess{Process: api.Process{ID: "p1", App: key.App, Service: key.Service, Kind: api.KindService, Release: "R1", Slot: 1}},
		state.ApplyPlan{Assign: []api.Assign{{Process: "p1", Node: "n1"}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p1": {State: api.StateRunning, Health: api.HealthHealthy, Started: noon}}),
		state.SetReady{Ready: []api.ProcessID{"p1"}},
	)
	return st
}

// TestNights: the first backup of a database is made within minutes, and then there is one each night. A failed
// backup is made again after an hour, up to triesMax times.
func TestNights(t *testing.T) {
	st := database(t, api.ServiceSpec{Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}})
	first := NextTurn(key, "", noon)
	if early := noon.Add(13 * time.Hour); first.Before(early) || !first.Before(early.Add(turns*turn)) {
		t.Fatalf("the first night is at %s", first)
	}
	if first.Sub(NextTurn(key, "", first)) != -24*time.Hour {
		t.Errorf("after %s comes %s", first, NextTurn(key, "", first))
	}
	look := func(at time.Time, ch state.Changes) ([]state.Command, time.Time) {
		return Step(st.View(), ch, steps.Input{Now: at, IDs: api.NewIDs(uint64(at.Unix()))})
	}
	expect := func(what string, at, due time.Time) {
		t.Helper()
		if cmds, wake := look(at, state.Everything()); len(cmds) != 0 || !wake.Equal(due) {
			t.Errorf("%s: %d commands, looks again at %s, want %s", what, len(cmds), wake, due)
		}
	}
	end := func(status api.BackupStatus, at time.Time) {
		t.Helper()
		cmds, _ := look(at, state.Changes{Services: map[api.ServiceKey]bool{key: true}})
		if len(cmds) != 1 {
			t.Fatalf("at %s: %v", at, cmds)
		}
		put := cmds[0].(state.PutBackup)
		st.MustAt(at, put)
		expect("while it runs", at, time.Time{})
		put.Backup.Status, put.Backup.Ended = status, at.Add(time.Minute)
		st.MustAt(at.Add(time.Minute), put)
	}
	expect("while it is deployed", noon, noon.Add(postponeMax))
	end(api.BackupProved, noon.Add(postponeMax))
	expect("after the first one", noon.Add(2*postponeMax), first)
	end(api.BackupProved, first)
	second := first.Add(24 * time.Hour)
	expect("after a good one", first.Add(time.Hour), second)

	at := second
	for range triesMax {
		end(api.BackupFailed, at)
		expect("after a failure", at.Add(2*time.Minute), at.Add(time.Minute+retryDelay))
		at = at.Add(time.Minute + retryDelay)
	}
	end(api.BackupDamaged, at)
	expect("after many failures", at.Add(2*time.Minute), second.Add(24*time.Hour))
	end(api.BackupProved, second.Add(90*time.Hour)) // the rack was off in between
}

// TestWhatIsNotBackedUp: there are no backups of resources without data, of services that are no resources, and of
// databases whose backups are turned off.
func TestWhatIsNotBackedUp(t *testing.T) {
	data := []api.Volume{{Name: "data", Path: "/data"}}
	for what, spec := range map[string]api.ServiceSpec{
		"no data": {Resource: "memcached"}, "no resource": {Volumes: data}, "not wanted": {Resource: "postgres", Volumes: data, Backups: -1},
	} {
		st := database(t, spec)
		if cmds, wake := Step(st.View(), state.Everything(), steps.Input{Now: noon.Add(100 * time.Hour), IDs: api.NewIDs(1)}); len(cmds) > 0 || !wake.IsZero() {
			t.Errorf("%s: %v, looks again at %s", what, cmds, wake)
		}
	}
}

func TestASchedule(t *testing.T) {
	st := database(t, api.ServiceSpec{
		Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}, BackupSchedule: "30 */6 * * *",
	})
	due := noon.Add(30 * time.Minute)
	if cmds, wake := Step(st.View(), state.Everything(), steps.Input{Now: noon}); len(cmds) != 0 || !wake.Equal(due) {
		t.Errorf("%d commands, and it looks again at %s", len(cmds), wake)
	}
	if cmds, _ := Step(st.View(), state.Everything(), steps.Input{Now: due, IDs: api.NewIDs(1)}); len(cmds) != 1 {
		t.Errorf("%d commands when it is due", len(cmds))
	}
}
