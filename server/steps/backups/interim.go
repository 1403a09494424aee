package backups

import (
	"time"

	"slipway/api"
	"slipway/manifest/cron"
	"slipway/raftstore/state"
)

// On a frequent schedule, the first backup of each day takes the place of the nightly one. The others are interim
// backups, which push out only each other. Otherwise seven backups would reach back 35 minutes instead of a week.

// isFrequent reports whether a schedule has more than one backup in an hour.
func isFrequent(schedule string) bool {
	s, err := cron.Parse(schedule, "")
	return err == nil && s.ShortestInterval() < time.Hour
}

func sameDay(a, b time.Time) bool {
	return a.Truncate(24 * time.Hour).Equal(b.Truncate(24 * time.Hour))
}

// isInterimDump reports whether a dump that begins now is an interim backup.
func isInterimDump(v *state.View, app api.AppName, spec *api.ServiceSpec, now time.Time) bool {
	for _, b := range v.Backups(app, spec.Name) {
		scheduled := b.Author == "rack" && b.Set == nil && b.Before == ""
		if scheduled && !b.Interim && b.Status.Kept() && sameDay(b.Created, now) {
			return isFrequent(spec.BackupSchedule)
		}
	}
	return false
}

// isInterimOfVolume is isInterimDump for files. If the day's backup is torn, the next one gets a second chance.
func isInterimOfVolume(r *api.VolumeRecord, schedule string, now time.Time) bool {
	today := 0
	for i := range r.Backups {
		b := &r.Backups[i]
		scheduled := b.Author == "rack" && b.Set == nil && b.Before == "" && b.Deployment == ""
		if !scheduled || b.Interim || !b.Status.Kept() || !sameDay(b.Created, now) {
			continue
		}
		today++
		if !b.Torn || today == 2 {
			return isFrequent(schedule)
		}
	}
	return false
}
