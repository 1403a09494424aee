package troubles

import (
	"slices"

	"slipway/api"
)

// LostBackups has the backups that need a file which neither a server nor the bucket has. The state still calls them
// proved or untried, so that a wrong finding can never get a backup deleted. The methods return what users are shown.
type LostBackups map[api.BackupID]bool

const lostMessage = api.NoCopyLeft + " of its data, on any server or in a bucket"

// Dump returns a database backup, or a copy that is marked as damaged if the backup is lost.
func (l LostBackups) Dump(b *api.Backup) *api.Backup {
	if !l[b.ID] || !b.Status.Kept() {
		return b
	}
	shown := *b
	shown.Status, shown.Message, shown.Reason = api.BackupDamaged, lostMessage, api.ReasonNoCopyLeft
	return &shown
}

// Dumps is Dump for a list.
func (l LostBackups) Dumps(all []*api.Backup) []*api.Backup {
	shown := make([]*api.Backup, len(all))
	for i, b := range all {
		shown[i] = l.Dump(b)
	}
	return shown
}

// Volume is Dump for the backups in a volume record.
func (l LostBackups) Volume(r *api.VolumeRecord) *api.VolumeRecord {
	if len(l) == 0 {
		return r
	}
	shown := *r
	shown.Backups = slices.Clone(r.Backups)
	for i := range shown.Backups {
		if b := &shown.Backups[i]; l[b.ID] && b.Status.Kept() {
			b.Status, b.Message, b.Reason = api.BackupDamaged, lostMessage, api.ReasonNoCopyLeft
		}
	}
	return &shown
}

// App is Dump for a backup of a whole app.
func (l LostBackups) App(b api.AppBackup) api.AppBackup {
	b.Members = slices.Clone(b.Members)
	for i := range b.Members {
		if part := &b.Members[i]; l[part.ID] && part.Status.Kept() {
			part.Status, part.Message = api.BackupDamaged, lostMessage
			b.Status = b.Worst()
		}
	}
	return b
}
