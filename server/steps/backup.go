package steps

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Unsaved returns the records whose backup a deployment still waits for. One whose files are not of one moment is
// enough only after another try, because a busy service may never get a better one.
func Unsaved(v *state.View, d *api.Deployment) []*api.VolumeRecord {
	if !d.BackingUp {
		return nil
	}
	return slices.DeleteFunc(v.VolumesAtRisk(d), func(r *api.VolumeRecord) bool {
		tries := BackupsFor(d, r)
		for i, b := range tries {
			if b.Status.Kept() && (!b.Torn || i > 0 && tries[0].Status != api.BackupRunning) {
				return true
			}
		}
		return false
	})
}

// BackupsFor returns the backups of a record that a deployment has asked for, newest first.
func BackupsFor(d *api.Deployment, r *api.VolumeRecord) []api.VolumeBackup {
	return slices.DeleteFunc(slices.Clone(r.Backups), func(b api.VolumeBackup) bool { return b.Deployment != d.ID })
}

// AwaitedData returns for which operation on its data a service waits before it starts in a release; "" for none.
func AwaitedData(v *state.View, a *api.App, release api.ReleaseID, spec *api.ServiceSpec) string {
	d := deploying(v, a, release)
	if d != nil && d.FinalBackup.Running() && spec.Pinned() {
		return "the data is backed up before the app stops"
	}
	if d != nil && d.Waiting {
		if b := v.HeldDeployment(d); b != nil {
			return b.Text
		}
	}
	if d != nil && d.DetachBackup.Running() {
		return "the data that goes out of use is backed up first"
	}
	if d == nil || !spec.Pinned() || d.Rehearsal != nil && d.Rehearsal.Status != api.RehearsalPassed {
		return ""
	}
	const text = "its volumes are backed up before the new release gets them"
	for _, r := range Unsaved(v, d) {
		if r.Service != spec.Home() {
			continue
		}
		if loss := v.LossOf(r); loss != nil {
			return text + ", but " + loss.Cause
		}
		if b := r.BackingUp(); b != nil && b.Deployment != d.ID {
			return fmt.Sprintf("%s, when backup %s has ended", text, b.ID)
		}
		return text
	}
	return ""
}

// FailedOn returns the copies that have crashed or are unhealthy on the volumes of a record since a deployment began to
// roll back. It leaves out services of which another copy has worked since then: the data are not at fault there.
func FailedOn(v *state.View, d *api.Deployment, r *api.VolumeRecord) (failed []*api.Process) {
	worked := map[api.ServiceName]bool{}
	for q, spec := range v.ProcessesAt(r) {
		if q.Kind != api.KindService || spec.Stateful() && q.Slot != r.Slot || q.Created.Before(d.Progress) ||
			q.Observed.Started.IsZero() || !v.SameProcesses(q.Release, d.Previous, q.Service) {
			continue
		}
		switch {
		case q.Ready, !q.ReadyAt.IsZero() && q.Observed.Finished.Sub(q.ReadyAt) > workedAfter:
			worked[q.Service] = true
		case state.Crashed(q), q.Live() && q.Observed.Health == api.HealthUnhealthy:
			failed = append(failed, q)
		}
	}
	return slices.DeleteFunc(failed, func(q *api.Process) bool { return worked[q.Service] })
}

// workedAfter is how long a copy that has ended must have been ready, to show that it can use its data.
const workedAfter = time.Minute

// RestoreCommand returns the command line that restores a backup of a record.
func RestoreCommand(v *state.View, r *api.VolumeRecord, b *api.VolumeBackup) string {
	return fmt.Sprintf("slipway backups restore %s %s -a %s", v.BackupName(r), b.ID, r.App)
}
