package backups

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

func postgres() api.ServiceSpec {
	return api.ServiceSpec{Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
}

func TestTheFirstBackupFollowsTheDeployment(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		time.Second: firstDelay, 10 * time.Minute: 10*time.Minute + quietTime, postponeMax - time.Second: postponeMax,
	} {
		st, ended := database(t, postgres()), noon.Add(took)
		st.MustAt(ended, state.UpdateDeployment{
			Deployment: api.Deployment{ID: "D1", App: key.App, Release: "R1", Status: api.DeploySucceeded, Ended: ended}})
		cmds, wake := Step(st.View(), state.Everything(), steps.Input{Now: ended})
		if len(cmds) > 0 || !wake.Equal(noon.Add(want)) {
			t.Errorf("after a deployment of %s: %v, and it looks again after %s", took, cmds, wake.Sub(noon))
		}
		if cmds, _ := Step(st.View(), state.Everything(), steps.Input{Now: wake, IDs: api.NewIDs(1)}); len(cmds) != 1 {
			t.Errorf("after a deployment of %s: %d backups when one is due", took, len(cmds))
		}
	}
}

// TestFirstBackupsTakeTurns: in an upgraded rack, all data without a backup is due at once.
func TestFirstBackupsTakeTurns(t *testing.T) {
	st, spec := database(t, postgres()), postgres()
	spec.Name = key.Service
	for i := range 4 {
		app, release := api.AppName(fmt.Sprint("app", i)), api.ReleaseID(fmt.Sprint("RA", i))
		p := api.ProcessID(fmt.Sprint("pa", i))
		st.Must(
			state.CreateApp{App: api.App{Name: app}},
			state.CreateRelease{Release: api.Release{ID: release, App: app, Services: []api.ServiceSpec{spec}}},
			state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID("D" + release), App: app, Release: release}},
			state.CreateProcess{Process: api.Process{ID: p, App: app, Service: spec.Name, Kind: api.KindService, Release: release, Slot: 1}},
			state.ApplyPlan{Assign: []api.Assign{{Process: p, Node: "n1"}}},
			state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{p: {State: api.StateRunning, Health: api.HealthHealthy, Started: noon}}),
			state.SetReady{Ready: []api.ProcessID{p}},
		)
	}
	in := steps.Input{Now: noon.Add(48 * time.Hour), IDs: api.NewIDs(1)}
	for _, want := range []int{2, 2, 1, 0} {
		begun, _ := Step(st.View(), state.Everything(), in)
		st.MustAt(in.Now, begun...)
		if more, _ := Step(st.View(), state.Everything(), in); len(begun) != want || len(more) > 0 {
			t.Fatalf("%d backups begin, and %d beside them; want %d", len(begun), len(more), want)
		}
		for _, cmd := range begun {
			put := cmd.(state.PutBackup)
			put.Backup.Status, put.Backup.Ended = api.BackupProved, in.Now
			st.MustAt(in.Now, put)
		}
	}
}
