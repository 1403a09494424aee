package control_test

import (
	"context"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control"
)

// restores counts what is restored.
type restores struct {
	control.Backups
	n int
}

func (r *restores) Restore(context.Context, *api.Backup, api.ServiceKey) error {
	r.n++
	return nil
}

// TestARestoreNeedsAnotherBackup: before volumes have generations, a restore replaces the current data, so there must be
// another, recent backup that has them.
func TestARestoreNeedsAnotherBackup(t *testing.T) {
	done := &restores{}
	r, s := newRacingStore(t, func(cfg *control.Config) { cfg.Backups = done })
	r.apply(state.RaiseFormat{To: state.FormatVolumes - 1})
	r.addFinishedBuild("shop", "B-db", "resources: {database: {type: postgres}}\nservices: {web: {image: x}}", "web", "resource-database")
	if b := r.runFinisher(s, "B-db"); b.Status != api.BuildComplete {
		t.Fatal(b.Failure)
	}
	for newest := range r.state.View().Releases("shop") {
		r.apply(state.CreateDeployment{Deployment: api.Deployment{ID: "D-db", App: "shop", Release: newest.ID}})
		r.apply(state.UpdateDeployment{Deployment: api.Deployment{ID: "D-db", Status: api.DeploySucceeded}})
		break
	}
	restore := func() error {
		err := s.RestoreBackup(t.Context(), &pb.RestoreBackupRequest{App: "shop", Backup: "K1"})
		return err
	}
	for i, id := range []api.BackupID{"K1", "K2"} {
		b := api.Backup{ID: id, App: "shop", Resource: "database", Type: "postgres", Status: api.BackupRunning, Created: now.Add(-time.Minute)}
		r.apply(state.PutBackup{Backup: b})
		b.Status, b.Digest = api.BackupProved, "sha256:"+string(id)
		r.apply(state.PutBackup{Backup: b})
		if err := restore(); done.n != i || (err == nil) != (i == 1) {
			t.Errorf("with %d backups: %d restored, %v", i+1, done.n, err)
		}
	}
}
