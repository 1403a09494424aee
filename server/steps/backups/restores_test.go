package backups

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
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
