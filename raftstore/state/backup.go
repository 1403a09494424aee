package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// PutBackup records the start, the progress, another try or the result of a backup. When one has ended, old backups of
// the same resource above its limit are removed.
type PutBackup struct{ Backup api.Backup }

// DropBackup deletes a backup. Its files are removed soon after.
type DropBackup struct {
	App    api.AppName
	Backup api.BackupID
}

// Type names of the commands in the log.
func (PutBackup) Type() string  { return "put_backup" }
func (DropBackup) Type() string { return "drop_backup" }

// BackupName is the key of a backup.
func BackupName(b *api.Backup) string {
	return fmt.Sprintf("%s/%s", b.Service(), b.ID)
}

// BackupFile is the name of a backup in a bucket, below the ID of the rack.
func BackupFile(b *api.Backup) string { return cmp.Or(b.File, BackupName(b)) }

// Backups returns the backups of a resource, which is given by its service, or of all resources of an app, newest
// first.
func (v *View) Backups(app api.AppName, service api.ServiceName) []*api.Backup {
	prefix := string(app) + "/"
	if service != "" {
		prefix += string(service) + "/"
	}
	return slices.SortedStableFunc(table.Values(v.backups, prefix), func(a, b *api.Backup) int {
		return cmp.Or(misdatedLast(a.Misdated, b.Misdated), b.Created.Compare(a.Created))
	})
}

// AllBackups iterates over the backups of all apps that exist.
func (v *View) AllBackups() iter.Seq[*api.Backup] { return table.Values(v.backups, "") }

// Backup returns a backup by its BackupName.
func (v *View) Backup(name string) (*api.Backup, bool) { return table.Get(v.backups, name) }

// BackupsOpen iterates over the backups that are being made or tried again, or await their proof.
func (v *View) BackupsOpen() iter.Seq[*api.Backup] { return table.Joined(v.backupsOpen, "", v.backups) }

// saveBackup stores a backup.
func (c *change) saveBackup(b api.Backup) {
	c.older().explainBackup(&b)
	key := BackupName(&b)
	put(c, &c.backups, key, &b)
	set(c, &c.backupsOpen, b.Status == api.BackupRunning || b.AwaitsProof(), key, key)
	c.changes.MarkApp(b.App)
}

// eraseBackup removes the record of a backup.
func (c *change) eraseBackup(b *api.Backup) {
	key := BackupName(b)
	drop(c, &c.backupsOpen, key)
	drop(c, &c.backups, key)
	c.changes.MarkApp(b.App)
}

// forgetBackup deletes a backup; the servers and the bucket then remove its files.
func (c *change) forgetBackup(b *api.Backup) {
	c.leaveInBucket(b)
	c.eraseBackup(b)
}

func (cmd PutBackup) apply(c *change) *api.Error { return c.putBackup(cmd.Backup) }

// putBackup records the start, the progress, another try or the result of a backup.
func (c *change) putBackup(b api.Backup) *api.Error {
	a, known := c.App(b.App)
	if !known {
		return api.NotFound("app", string(b.App), nil)
	}
	old, again := c.Backup(BackupName(&b))
	if again && b.Elsewhere == "" { // it may have been uploaded while it was tried
		b.Elsewhere = old.Elsewhere
	}
	if b.Status != api.BackupRunning {
		if !again || old.Status != api.BackupRunning && !old.AwaitsProof() {
			return api.Errorf(api.CodeConflict, "backup %s does not run", b.ID)
		}
		if b.Keep == 0 && !c.older().backupsShareOneLimit() {
			b.Keep = c.backupLimit(a, b.Resource)
		}
		c.saveBackup(b)
		if b.Status == api.BackupProved {
			c.releaseProved(&b)
		}
		if (!b.Interim || !b.Status.Kept()) && !b.AwaitsProof() { // hundreds of events a day would push out others
			c.event("backup."+string(b.Status), b.App, string(b.Resource), b.Message)
		}
		c.forgetOldBackups(a, &b)
		if b.Set != nil {
			c.forgetOldAppBackups(a.Name)
		}
		return nil
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	gone := !again || old.Digest == "" && old.Status != api.BackupRunning
	if !c.older().cancelledBackupsResume() && b.Digest != "" && gone {
		return api.Errorf(api.CodeConflict, "backup %s was cancelled or deleted", b.ID)
	}
	for _, other := range c.Backups(b.App, b.Resource.Service()) {
		if other.Status == api.BackupRunning && other.ID != b.ID {
			return api.Errorf(api.CodeConflict, "backup %s of %s has not ended", other.ID, b.Resource)
		}
	}
	if !again && !c.older().datesAreTrusted() {
		c.markMisdated(&b)
	}
	c.saveBackup(b)
	if !b.Interim && (!again || old.Status != api.BackupRunning) {
		c.event("backup.started", b.App, string(b.Resource), string(b.ID))
	}
	return nil
}

func (cmd DropBackup) apply(c *change) *api.Error { return c.dropBackup(cmd.App, cmd.Backup) }

// dropBackup deletes a backup that has ended.
func (c *change) dropBackup(app api.AppName, id api.BackupID) *api.Error {
	var known []string
	for _, b := range c.Backups(app, "") {
		known = append(known, string(b.ID))
		if b.ID != id {
			continue
		}
		if b.Status == api.BackupRunning {
			return api.Errorf(api.CodeConflict, "backup %s has not ended", b.ID)
		}
		if b.Set != nil {
			return partOfApp(b.ID, app, b.Set)
		}
		if c.backupInRestore(b) {
			return api.Errorf(api.CodeConflict, "backup %s is being restored", b.ID)
		}
		c.forgetBackup(b)
		c.event("backup.deleted", b.App, string(b.Resource), string(b.ID))
		return nil
	}
	return api.NotFoundSee("backup", string(id), known, "slipway backups -a "+string(app))
}
