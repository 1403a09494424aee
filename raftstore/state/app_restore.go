package state

import (
	"fmt"
	"slices"

	"slipway/api"
)

// BeginAppRestore starts a restore for each part of a backup of the app From. They come into use together, when the
// last one is filled; if one fails, all do. Suffixes has one for each part, see GiveUpVolume. From is App, or App is
// the clone that the backup was made for, before its first deployment.
type BeginAppRestore struct {
	App, From api.AppName
	Backup    api.BackupID
	Suffixes  []string
}

// Type is the name of the command in the log.
func (BeginAppRestore) Type() string { return "begin_app_restore" }

func (cmd BeginAppRestore) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	b, err := c.AppBackup(cmd.From, string(cmd.Backup))
	switch {
	case err != nil:
		return err
	case !b.Status.Kept() || len(cmd.Suffixes) != len(b.Members):
		return api.Errorf(api.CodeConflict, "backup %s is %s, so nothing was restored; see: slipway backups list -a %s", b.ID,
			b.Status, b.App)
	case cmd.From != a.Name && (b.Clone != a.Name || a.Origin != cmd.From || a.Deployment != ""):
		return api.Errorf(api.CodeConflict, "backup %s is of app %s; only a new clone of it can get it", b.ID, b.App)
	}
	parts := slices.DeleteFunc(slices.Clone(b.Members), func(p api.BackupPart) bool { return c.isVacant(b.App, &p) })
	if len(parts) == 0 {
		parts = b.Members // whose first one is refused, with the reason
	}
	for i, part := range parts {
		if err := c.beginPart(&a, &b, &part, cmd.Suffixes[i]); err != nil {
			return err
		}
		r, _ := c.volume(a.Name, api.VolumeID(c.value)) // it was just saved
		r.Restore.Set, r.Restore.From, r.Restore.Course = b.ID, b.App, c.newCourse(cmd.Suffixes[0])
		c.saveVolume(r)
	}
	c.value = ""
	c.event("app.restore", a.Name, string(b.ID), b.Name)
	return nil
}

// beginPart begins the restore of one part. The value of the change is then the ID of its record.
func (c *change) beginPart(a *api.App, b *api.AppBackup, part *api.BackupPart, suffix string) *api.Error {
	k := api.ServiceKey{App: a.Name, Service: part.Service}
	if spec, ok := c.SpecAt(k); !ok || !c.takesRestores(spec) || spec.Database() != part.Type {
		return api.Errorf(api.CodeConflict,
			"backup %s has %s, which app %s does not have any more, so nothing was restored; go back to its release first: slipway rollback %s -a %[3]s",
			b.ID, part.Called(), a.Name, b.Release)
	}
	if part.Type == "" {
		return BeginFileRestore{App: a.Name, From: b.App, Volume: part.Volume, Backup: part.ID,
			Suffix: suffix}.apply(c)
	}
	return c.beginRestoreFrom(BeginRestore{Key: k, Backup: part.ID, Suffix: suffix}, b.App)
}

// fellows returns the other records that are being restored together with one.
func (v *View) fellows(r *api.VolumeRecord) []*api.VolumeRecord {
	return slices.DeleteFunc(v.Volumes(r.App), func(other *api.VolumeRecord) bool {
		return r.Restore.Set == "" || other.ID == r.ID || !other.Restoring() || other.Restore.Set != r.Restore.Set
	})
}

// ownFellows returns copies of the fellows of a record.
func (c *change) ownFellows(r *api.VolumeRecord) (all []api.VolumeRecord) {
	for _, other := range c.fellows(r) {
		own, _ := c.volume(r.App, other.ID) // it exists
		all = append(all, own)
	}
	return all
}

// failTogether fails the other parts of the restore of an app, after one has failed.
func (c *change) failTogether(r *api.VolumeRecord) {
	for _, other := range c.ownFellows(r) {
		c.failOneRestore(&other, fmt.Sprintf("the restore of %s has failed: %s", r.Name(), r.Restore.Message))
	}
	c.forgetBackupOfClone(r)
}

// forgetBackupOfClone deletes the backup that was made for the restore of a record, if that is in a clone.
func (c *change) forgetBackupOfClone(r *api.VolumeRecord) {
	if r.Restore.Set == "" || r.Restore.From == r.App {
		return
	}
	if b, err := c.AppBackup(r.Restore.From, string(r.Restore.Set)); err == nil && b.Status != api.BackupRunning &&
		!c.appBackupInRestore(&b) {
		c.forgetAppBackup(&b)
	}
}
