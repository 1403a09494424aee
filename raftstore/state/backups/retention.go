package backups

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/view"
)

// failuresKept is how many failed backups of each resource stay on record.
const failuresKept = 5

// loweredAfter is how long backups stay that are too many only because their limit was lowered. Those who deploy may
// lower it, but only admins may delete backups.
const loweredAfter = 3 * 24 * time.Hour

// limit returns how many backups of a resource are kept.
func limit(c *view.Change, a *api.App, r api.ResourceName) int {
	if spec, ok := c.Spec(c.TargetRelease(a), r.Service()); ok && spec.Backups > 0 {
		return spec.Backups
	}
	return api.BackupsDefault
}

// NoteLimits records the present limit in the backups of an app that were made before backups had one.
func NoteLimits(c *view.Change, a *api.App) {
	for _, b := range c.Backups(a.Name, "") {
		if b.Keep == 0 && b.Status != api.BackupRunning {
			noted := *b
			noted.Keep = limit(c, a, b.Resource)
			c.SaveBackup(noted)
		}
	}
}

// origin is why a backup was made.
type origin int

const (
	nightly origin = iota
	requested
	beforeRestore
)

func originOf(c *view.Change, b *api.Backup) origin {
	switch {
	case c.Format() < view.FormatVolumes, b.Author == "rack":
		return nightly
	case b.Before != "":
		return beforeRestore
	}
	return requested
}

// forgetOld deletes the oldest backups of a resource above its limit. A nightly backup pushes out those of any origin,
// the others only those of their own. The newest that was proved always stays, and so does one that is being restored.
func forgetOld(c *view.Change, a *api.App, newest *api.Backup) {
	keep := limit(c, a, newest.Resource)
	var newer [beforeRestore + 1]int // that stay
	useless, proved := 0, false
	for _, b := range c.Backups(newest.App, newest.Resource.Service()) {
		switch {
		case b.Status == api.BackupRunning:
		case !b.Status.Kept():
			if useless++; useless > failuresKept && !held(c, b) {
				Forget(c, b)
			}
		default:
			from := originOf(c, b)
			first := b.Status == api.BackupProved && !proved && from != beforeRestore
			proved = proved || first
			ahead := newer[nightly]
			if from != nightly {
				ahead += newer[from]
			}
			if first || held(c, b) {
				ahead = 0
			}
			if stays(c, b, ahead, keep) {
				newer[from]++
			}
		}
	}
}

// stays deletes a backup that has too many ahead of it, or announces that. It reports whether the backup still exists.
func stays(c *view.Change, b *api.Backup, ahead, keep int) bool {
	changed := *b
	switch {
	case ahead >= max(keep, b.Keep), ahead >= keep && !b.Expires.IsZero() && !c.At.Before(b.Expires):
		Forget(c, b)
		return false
	case ahead < keep && !b.Expires.IsZero():
		changed.Expires = time.Time{}
		c.SaveBackup(changed)
	case ahead >= keep && b.Expires.IsZero():
		changed.Expires = c.At.Add(loweredAfter)
		c.SaveBackup(changed)
		c.Event("backup.expiring", b.App, string(b.Resource), fmt.Sprintf(
			"the option backups was lowered from %d to %d, so %s is deleted after %s UTC; to keep it, raise the option again",
			b.Keep, keep, b.ID, changed.Expires.UTC().Format("2006-01-02 15:04")))
	}
	return true
}

// restoring reports whether a backup is being restored.
func restoring(c *view.Change, b *api.Backup) bool {
	for r := range c.Restores() {
		if r.App == b.App && r.Restore.Backup == b.ID {
			return true
		}
	}
	return false
}

// held reports whether a restore needs a backup, or may be about to: the data that it replaces have just been saved.
func held(c *view.Change, b *api.Backup) bool {
	return restoring(c, b) || slices.ContainsFunc(c.Backups(b.App, ""), func(other *api.Backup) bool {
		return other.Before == b.ID && (other.Status == api.BackupRunning || c.At.Sub(other.Ended) < time.Minute)
	})
}
