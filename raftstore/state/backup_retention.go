package state

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
)

// failuresKept is how many failed backups of each resource stay on record.
const failuresKept = 5

// loweredAfter is how long backups stay that are too many only because their limit was lowered. Those who deploy may
// lower it, but only admins may delete backups.
const loweredAfter = 3 * 24 * time.Hour

// backupLimit returns how many backups of a resource are kept.
func (c *change) backupLimit(a *api.App, r api.ResourceName) int {
	if spec, ok := c.Spec(c.TargetRelease(a), r.Service()); ok && spec.Backups > 0 {
		return spec.Backups
	}
	return api.BackupsDefault
}

// noteBackupLimits records the present limit in the backups of an app that were made before backups had one.
func (c *change) noteBackupLimits(a *api.App) {
	for _, b := range c.Backups(a.Name, "") {
		if b.Keep == 0 && b.Status != api.BackupRunning {
			noted := *b
			noted.Keep = c.backupLimit(a, b.Resource)
			c.saveBackup(noted)
		}
	}
}

// backupOrigin is why a backup was made.
type backupOrigin int

const (
	nightlyBackup backupOrigin = iota
	interimBackup
	requestedBackup
	beforeDeployment // only of volumes
	beforeRestore
)

func (c *change) originOf(b *api.Backup) backupOrigin {
	switch {
	case b.Interim:
		return interimBackup
	case c.older().backupsShareOneLimit(), b.Author == "rack":
		return nightlyBackup
	case b.Before != "":
		return beforeRestore
	}
	return requestedBackup
}

// forgetOldBackups deletes the oldest backups of a resource above its limit. A nightly backup pushes out those of any
// origin, the others only those of their own. The newest that was proved always stays, and so does one that is being
// restored.
func (c *change) forgetOldBackups(a *api.App, newest *api.Backup) {
	keep := c.backupLimit(a, newest.Resource)
	var newer [beforeRestore + 1]int // that stay
	useless, proved := 0, false
	for _, b := range c.Backups(newest.App, newest.Resource.Service()) {
		switch {
		case b.Status == api.BackupRunning, b.Set != nil: // see forgetOldAppBackups
		case !b.Status.Kept():
			if useless++; useless > failuresKept && !c.backupHeld(b) {
				c.forgetBackup(b)
			}
		default:
			from := c.originOf(b)
			first := b.Status == api.BackupProved && !proved && from != beforeRestore
			proved = proved || first
			ahead := newer[nightlyBackup]
			if from != nightlyBackup {
				ahead += newer[from]
			}
			if first || c.backupHeld(b) {
				ahead = 0
			}
			if c.backupStays(b, ahead, keep) {
				newer[from]++
			}
		}
	}
}

// backupStays deletes a backup that has too many ahead of it, or announces that. It reports whether the backup still
// exists.
func (c *change) backupStays(b *api.Backup, ahead, keep int) bool {
	changed := *b
	switch {
	case ahead >= max(keep, b.Keep), ahead >= keep && !b.Expires.IsZero() && !c.at.Before(b.Expires):
		c.forgetBackup(b)
		return false
	case ahead < keep && !b.Expires.IsZero():
		changed.Expires = time.Time{}
		c.saveBackup(changed)
	case ahead >= keep && b.Expires.IsZero():
		changed.Expires = c.at.Add(loweredAfter)
		c.saveBackup(changed)
		c.event("backup.expiring", b.App, string(b.Resource), fmt.Sprintf(
			"the option backups was lowered from %d to %d, so %s is deleted after %s UTC; to keep it, raise the option again",
			b.Keep, keep, b.ID, changed.Expires.UTC().Format("2006-01-02 15:04")))
	}
	return true
}

// backupInRestore reports whether a backup is being restored.
func (c *change) backupInRestore(b *api.Backup) bool {
	for r := range c.Restores() {
		if r.App == b.App && r.Restore.Backup == b.ID {
			return true
		}
	}
	return false
}

// backupHeld reports whether a restore needs a backup, or may be about to: the data that it replaces have just been
// saved.
func (c *change) backupHeld(b *api.Backup) bool {
	return c.backupInRestore(b) || slices.ContainsFunc(c.Backups(b.App, ""), func(other *api.Backup) bool {
		return other.Before == b.ID && (other.Status == api.BackupRunning || c.at.Sub(other.Ended) < time.Minute)
	})
}
