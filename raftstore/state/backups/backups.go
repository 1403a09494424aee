// Package backups has the rules for the backups of resources: which ones are kept, and what is deleted from the bucket.
package backups

import (
	"slipway/api"
	"slipway/raftstore/state/view"
)

// Forget deletes a backup; the servers and the bucket then remove its files.
func Forget(c *view.Change, b *api.Backup) {
	Leave(c, b)
	c.EraseBackup(b)
}

// Put records the start, the progress, another try or the result of a backup.
func Put(c *view.Change, b api.Backup) *api.Error {
	a, known := c.App(b.App)
	if !known {
		return api.NotFound("app", string(b.App), nil)
	}
	old, again := c.Backup(view.BackupName(&b))
	if again && b.Elsewhere == "" { // it may have been uploaded while it was tried
		b.Elsewhere = old.Elsewhere
	}
	if b.Status != api.BackupRunning {
		if !again || old.Status != api.BackupRunning {
			return api.Errorf(api.CodeConflict, "backup %s does not run", b.ID)
		}
		if b.Keep == 0 && c.Format() >= view.FormatVolumes {
			b.Keep = limit(c, a, b.Resource)
		}
		c.SaveBackup(b)
		c.Event("backup."+string(b.Status), b.App, string(b.Resource), b.Message)
		forgetOld(c, a, &b)
		return nil
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	for _, other := range c.Backups(b.App, b.Resource.Service()) {
		if other.Status == api.BackupRunning && other.ID != b.ID {
			return api.Errorf(api.CodeConflict, "backup %s of %s has not ended", other.ID, b.Resource)
		}
	}
	c.SaveBackup(b)
	if !again || old.Status != api.BackupRunning {
		c.Event("backup.started", b.App, string(b.Resource), string(b.ID))
	}
	return nil
}

// Drop deletes a backup that has ended.
func Drop(c *view.Change, app api.AppName, id api.BackupID) *api.Error {
	var known []string
	for _, b := range c.Backups(app, "") {
		if known = append(known, string(b.ID)); b.ID != id {
			continue
		}
		if b.Status == api.BackupRunning {
			return api.Errorf(api.CodeConflict, "backup %s has not ended", b.ID)
		}
		if restoring(c, b) {
			return api.Errorf(api.CodeConflict, "backup %s is being restored", b.ID)
		}
		Forget(c, b)
		c.Event("backup.deleted", b.App, string(b.Resource), string(b.ID))
		return nil
	}
	return api.NotFoundSee("backup", string(id), known, "slipway resources backups -a "+string(app))
}
