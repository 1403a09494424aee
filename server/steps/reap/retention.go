package reap

import (
	"cmp"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/backups"
)

const day = 24 * time.Hour

// KeptUntil returns until when a deleted app can be restored. Its volumes stay for as long as its backups do, because
// they have what was written since the last backup.
//
// A preview goes at once, because it may have data that was not masked. So does the clone of a trial, which is made
// anew each time. An app that was given an expiry goes a day after that at the latest.
func KeptUntil(d *state.DeletedApp) time.Time {
	if d.App.Preview != nil || d.App.Trial {
		return d.Deleted
	}
	until := d.Deleted.Add(api.KeptDeleted)
	for i := range d.Releases {
		if r := &d.Releases[i]; r.ID == d.App.Release {
			for j := range r.Services {
				until = steps.Later(until, retentionEnd(d, &r.Services[j]))
			}
		}
	}
	if expires := d.App.Expires; !expires.IsZero() {
		return steps.Sooner(until, steps.Later(expires, d.Deleted).Add(day))
	}
	return until
}

// retentionEnd returns when the last backup and the history of a service would have expired if its app had lived on.
func retentionEnd(d *state.DeletedApp, spec *api.ServiceSpec) time.Time {
	if !spec.Pinned() || spec.Backups < 0 {
		return d.Deleted
	}
	kept := cmp.Or(spec.Backups, api.BackupsDefault)
	end := d.Deleted.Add(time.Duration(max(kept, spec.HistoryDays())) * day)
	if spec.BackupSchedule == "" {
		return end
	}
	replaced := d.Deleted
	for range kept {
		replaced = backups.NextTurn(spec.HomeIn(d.App.Name), spec.BackupSchedule, replaced)
	}
	return steps.Later(end, replaced)
}
