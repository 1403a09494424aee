package operations

import (
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// ofDump describes the backup of a database.
func ofDump(v *state.View, b *api.Backup) api.Operation {
	op := api.Operation{
		ID: api.OperationID(b.ID), Kind: api.OpBackup, App: b.App, Object: string(b.Resource), Author: b.Author,
		Created: b.Created, Summary: "back up " + string(b.Resource),
	}
	if b.Status != api.BackupRunning && !b.AwaitsProof() {
		return ended(op, b.Ended, b.Status.Kept(), b.Message, b.Reason)
	}
	op.Step, op.Steps, op.Doing = 2, 2, "proving the dump"
	if b.AwaitsProof() {
		return going(op, v.ProofBlocker(b))
	}
	if b.Digest != "" {
		return going(op, nil)
	}
	op.Step, op.Doing = 1, "dumping"
	for _, r := range v.RecordedVolumes(b.Service()) {
		return going(op, v.Blocker(api.OpBackup, r))
	}
	return going(op, nil)
}

// ofFiles describes a backup of the volumes of a service.
func ofFiles(v *state.View, r *api.VolumeRecord, b *api.VolumeBackup) api.Operation {
	op := api.Operation{
		ID: api.OperationID(b.ID), Kind: api.OpBackup, App: r.App, Object: r.Name(), Author: b.Author,
		Created: b.Created, Summary: "back up the volumes of " + r.Name(),
	}
	if b.Status != api.BackupRunning {
		return ended(op, b.Ended, b.Status.Kept(), b.Message, b.Reason)
	}
	op.Doing = "copying and proving the files"
	return going(op, v.Blocker(api.OpBackup, r))
}

// partsOf describes the parts of a backup of a whole app.
func partsOf(v *state.View, b *api.AppBackup) (all []api.Operation) {
	for _, part := range b.Members {
		if r, ok := v.Volume(b.App, part.Volume); ok {
			all = append(all, ofFiles(v, r, r.Backup(part.ID)))
		}
		for _, dump := range v.Backups(b.App, part.Service) {
			if dump.ID == part.ID {
				all = append(all, ofDump(v, dump))
			}
		}
	}
	return all
}

// ofSet describes a backup of a whole app.
func ofSet(v *state.View, b *api.AppBackup) api.Operation {
	op := api.Operation{
		ID: api.OperationID(b.ID), Kind: api.OpBackup, App: b.App, Author: b.Author, Created: b.Created,
		Summary: "back up all data",
	}
	var at time.Time
	for _, part := range partsOf(v, b) {
		if !part.Status.Ended() {
			op.Doing = part.Object + ": " + part.Doing
			return going(op, part.WaitsFor)
		}
		if part.Ended.After(at) {
			at = part.Ended
		}
	}
	return ended(op, at, b.Status.Kept(), problemsOf(b), reasonOfSet(v, b))
}

// reasonOfSet returns the reason of the first part of a backup that has not succeeded.
func reasonOfSet(v *state.View, b *api.AppBackup) api.Reason {
	for _, part := range partsOf(v, b) {
		if part.Err() != nil {
			return part.Reason
		}
	}
	return ""
}

// problemsOf says what is wrong with the parts of a backup.
func problemsOf(b *api.AppBackup) string {
	var all []string
	for i := range b.Members {
		if p := &b.Members[i]; p.Message != "" {
			all = append(all, p.Called()+": "+p.Message)
		}
	}
	if len(b.Members) < b.Parts {
		all = append(all, "a part was deleted")
	}
	return strings.Join(all, "; ")
}
