package backups

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/processes"
	"slipway/server/steps"
)

func TestOnlyARecentBackupIsRestoredAutomatically(t *testing.T) {
	st := database(t, api.ServiceSpec{Resource: "redis", Volumes: []api.Volume{{Name: "data", Path: "/data"}},
		BackupSchedule: "*/5 * * * *", RestoreAfter: 10 * time.Minute})
	record := &api.VolumeRecord{App: key.App, Service: key.Service, Resource: "redis", Current: api.Generation{Node: "n1"}}
	expect := func(what string, lostAfter time.Duration, want api.BackupID) {
		t.Helper()
		if plan := PlanRestore(st.View(), record, noon.Add(lostAfter)); plan.Backup != want ||
			want == "" && plan.WhyNot == "" {
			t.Errorf("%s: %+v, want backup %q", what, plan, want)
		}
	}
	backUp := func(id api.BackupID, at time.Time, result api.BackupStatus) {
		for _, status := range []api.BackupStatus{api.BackupRunning, result} {
			st.MustAt(at, state.PutBackup{Backup: api.Backup{ID: id, App: key.App, Resource: "db", Created: at, Status: status}})
		}
	}
	backUp("K1", noon, api.BackupProved)
	expect("on the only node", time.Minute, "")
	st.MustAt(noon, state.RegisterNode{Node: api.Node{ID: "n2", Name: "two", Capacity: api.Amount{CPU: 1, Memory: api.GiB}}})
	expect("with another node", time.Minute, "K1")
	backUp("K2", noon.Add(5*time.Minute), api.BackupDamaged)
	expect("after a damaged backup", 6*time.Minute, "K1")
	expect("when backups have failed for two hours", 2*time.Hour, "")
	record.Current.Since = noon.Add(time.Minute)
	expect("after the data was replaced", 6*time.Minute, "")
}

func TestAStatelessServiceDoesNotWaitForAnUnusedVolume(t *testing.T) {
	inherited := api.Volume{Name: "data", Path: "/data", FromImage: true, Inherited: true}
	for name, c := range map[string]struct {
		volumes []api.Volume
		use     api.VolumeUse
		givenUp bool
	}{
		"unused":           {[]api.Volume{inherited}, api.VolumesUnused, true},
		"used":             {[]api.Volume{inherited}, api.VolumesUsed, false},
		"not yet searched": {[]api.Volume{inherited}, "", false},
		"beside its own":   {[]api.Volume{inherited, {Name: "files", Path: "/files"}}, api.VolumesUnused, false},
	} {
		st := database(t, api.ServiceSpec{Volumes: c.volumes, Scale: api.Scale{Count: 1}})
		report := api.ProcessReport{ProcessStatus: api.ProcessStatus{State: api.StateRunning, Started: noon},
			Seen: &api.Seen{Inherited: c.use}}
		step := func() []state.Command {
			cmds, _ := Restores(st.View(), state.Changes{All: true}, steps.Input{Now: noon, IDs: api.NewIDs(1)})
			return cmds
		}
		st.Must(state.UpdateProcesses{Node: "n1", Statuses: processes.Reports{processes.ReportOf("p1", report)}},
			state.SetNodeStatus{Node: "n1", Status: api.NodeDown})
		if cmds := step(); len(cmds) > 0 {
			t.Errorf("%s, without another node: %+v", name, cmds)
		}
		st.Must(state.RegisterNode{Node: api.Node{ID: "n2", Name: "two", Capacity: api.Amount{CPU: 1, Memory: api.GiB}}})
		cmds := step()
		if st.Must(cmds...); (len(cmds) == 1) != c.givenUp || len(step()) > 0 {
			t.Errorf("%s: %+v, and then %+v", name, cmds, step())
		}
	}
}
