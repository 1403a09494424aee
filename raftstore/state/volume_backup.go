package state

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// The backups of the volumes of a service are in their record, so they are deleted and undeleted with it.
type (
	// BeginVolumeBackup asks for a backup. Its last three fields are as in api.VolumeBackup.
	BeginVolumeBackup struct {
		App        api.AppName
		Volume     api.VolumeID
		Backup     api.BackupID
		Before     api.BackupID
		Deployment api.DeploymentID `json:",omitzero" since:"13"`
		Interim    bool             `json:",omitzero" since:"14"`
	}
	// EndVolumeBackup records the result of a backup, and removes old ones above the limit. It also takes one that began
	// after all that the record knows of: the vault has these when the rack was restored to an earlier state.
	EndVolumeBackup struct {
		App    api.AppName
		Volume api.VolumeID
		Backup api.VolumeBackup
		// Damaged has the earlier backups that were found to share its damage, each with what is wrong.
		Damaged map[api.BackupID]string `json:",omitempty"`
	}
	// DropVolumeBackup deletes a backup. The files that only it needs are removed some hours later.
	DropVolumeBackup struct {
		App    api.AppName
		Volume api.VolumeID
		Backup api.BackupID
	}
)

// Type names of the commands in the log.
func (BeginVolumeBackup) Type() string { return "begin_volume_backup" }
func (EndVolumeBackup) Type() string   { return "end_volume_backup" }
func (DropVolumeBackup) Type() string  { return "drop_volume_backup" }

// BusyVolumes iterates over the records whose files are being backed up, restored or moved.
func (v *View) BusyVolumes() iter.Seq[*api.VolumeRecord] {
	return table.Joined(v.volumesBusy, "", v.volumes)
}

// SpecFor returns a service as it is in the release that its app runs or is moving to, or, before the first
// deployment, in the newest release.
func (v *View) SpecFor(k api.ServiceKey) (*api.ServiceSpec, bool) {
	r, ok := v.releaseFor(k.App)
	if !ok {
		return nil, false
	}
	return v.Spec(r.ID, k.Service)
}

// releaseFor returns the release that SpecFor reads.
func (v *View) releaseFor(app api.AppName) (*api.Release, bool) {
	a, ok := v.App(app)
	if !ok {
		return nil, false
	}
	if release := v.TargetRelease(a); release != "" {
		return v.Release(release)
	}
	for r := range v.Releases(app) {
		return r, true
	}
	return nil, false
}

// NoBackup returns why the volumes of a record cannot be backed up now; nil if they can.
func (v *View) NoBackup(r *api.VolumeRecord) *api.Error {
	a, known := v.App(r.App)
	switch loss := v.LossOf(r); {
	case !known || a.Deleting:
		return api.Errorf(api.CodeConflict, "app %q is being deleted", r.App)
	case r.Resource != "":
		return api.Errorf(api.CodeInvalid, "%s is a database; back it up with: slipway backups create %[1]s -a %s",
			r.Name(), r.App)
	case r.PerNode && v.older().perNodeVolumesLackBackups():
		return api.Errorf(api.CodeInvalid,
			"%s has other volumes on each node, and these are in no backup; copy their files with: slipway ps cp", r.Name())
	case r.Current.Node == "" || len(r.Current.Used) == 0:
		return api.Errorf(api.CodeConflict, "the volumes of %s have no data yet; see: slipway ps -a %s", r.Name(), r.App)
	case v.PerNodeAway(r):
		return api.Errorf(api.CodeConflict, "volume %s of %s is on node %s, which is not ready; see: slipway nodes",
			r.ID, r.Name(), r.Current.NodeName)
	case loss != nil:
		return api.Errorf(api.CodeConflict, "%s; see: slipway volumes -a %s", loss.Cause, r.App)
	case r.BackingUp() != nil:
		return api.Errorf(api.CodeConflict, "backup %s of %s has not ended; see: slipway backups list %[2]s -a %s",
			r.BackingUp().ID, r.Name(), r.App)
	}
	return nil
}

func (cmd BeginVolumeBackup) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if err := c.NoBackup(&r); err != nil {
		return err
	}
	b := api.VolumeBackup{ID: cmd.Backup, Status: api.BackupRunning, Author: c.actor, Created: c.at, Before: cmd.Before}
	b.Interim = cmd.Interim
	if cmd.Deployment != "" {
		b.Deployment, b.Down = cmd.Deployment, !c.servesActive(&r)
	}
	r.Backups = slices.Insert(r.Backups, 0, b)
	if c.at.After(r.BackedUp) {
		r.BackedUp = c.at
	}
	c.saveVolume(r)
	if !b.Interim {
		c.event("backup.started", r.App, r.Name(), string(b.ID))
	}
	return nil
}

func (cmd EndVolumeBackup) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	b := cmd.Backup
	b.Keep = api.BackupsDefault
	if spec, ok := c.SpecAt(r.Key()); ok && spec.Backups > 0 {
		b.Keep = spec.Backups
	}
	switch open := r.BackingUp(); {
	case b.Status == api.BackupRunning || len(b.Paths) != len(b.Volumes):
		return api.Errorf(api.CodeInvalid, "backup %s has no result", b.ID)
	case open != nil && open.ID == b.ID:
		b.Set, b.Deployment, b.Down = open.Set, open.Deployment, open.Down
		*open = b
	case open == nil && r.Backup(b.ID) == nil && b.Created.After(r.BackedUp):
		r.Backups, r.BackedUp = slices.Insert(r.Backups, 0, b), b.Created
	default:
		return api.Errorf(api.CodeConflict, "backup %s does not run", b.ID)
	}
	if !b.Interim || !b.Status.Kept() {
		c.event("backup."+string(b.Status), r.App, r.Name(), b.Message)
	}
	for i := range r.Backups {
		if earlier := &r.Backups[i]; earlier.Status.Kept() && cmd.Damaged[earlier.ID] != "" {
			earlier.Status, earlier.Message = api.BackupDamaged, cmd.Damaged[earlier.ID]
			c.event("backup.damaged", r.App, r.Name(), fmt.Sprintf("the earlier backup %s: %s", earlier.ID, earlier.Message))
		}
	}
	c.forgetOldVolumeBackups(&r)
	c.saveVolume(r)
	if b.Set != nil {
		c.forgetOldAppBackups(r.App)
	}
	return nil
}

// forgetOldVolumeBackups removes the backups above the limit of the newest one, by the rules of forgetOldBackups.
func (c *change) forgetOldVolumeBackups(r *api.VolumeRecord) {
	newest, back := r.Backups[0], c.WayBack(r)
	var newer [beforeRestore + 1]int // that stay
	var stay []api.VolumeBackup
	useless, proved := 0, false
	for _, b := range r.Backups {
		if b.Set != nil { // see forgetOldAppBackups
			stay = append(stay, b)
			continue
		}
		held := b.ID == newest.Before || c.filesInRestore(b.ID) || back != nil && back.ID == b.ID
		if !b.Status.Kept() {
			if useless++; useless <= failuresKept || held {
				stay = append(stay, b)
			}
			continue
		}
		from := originOfVolumeBackup(&b)
		ahead := newer[nightlyBackup]
		if from != nightlyBackup {
			ahead += newer[from]
		}
		if first := b.Status == api.BackupProved && !proved && from != beforeRestore; first || held {
			ahead, proved = 0, proved || first
		}
		if c.volumeBackupStays(r, &b, ahead, newest.Keep) {
			newer[from]++
			stay = append(stay, b)
		}
	}
	r.Backups = stay
}

func originOfVolumeBackup(b *api.VolumeBackup) backupOrigin {
	switch {
	case b.Before != "":
		return beforeRestore
	case b.Deployment != "":
		return beforeDeployment
	case b.Interim:
		return interimBackup
	case b.Author == "rack":
		return nightlyBackup
	}
	return requestedBackup
}

// volumeBackupStays is backupStays for a backup of volumes, which it changes.
func (c *change) volumeBackupStays(r *api.VolumeRecord, b *api.VolumeBackup, ahead, keep int) bool {
	switch {
	case ahead < keep:
		b.Expires = time.Time{}
	case ahead >= b.Keep, !b.Expires.IsZero() && !c.at.Before(b.Expires):
		return false
	case b.Expires.IsZero():
		b.Expires = c.at.Add(loweredAfter)
		c.event("backup.expiring", r.App, r.Name(), fmt.Sprintf(
			"the key backups was lowered from %d to %d, so %s is deleted after %s UTC; to keep it, raise the key again",
			b.Keep, keep, b.ID, b.Expires.UTC().Format("2006-01-02 15:04")))
	}
	return true
}

// filesInRestore reports whether a backup of volumes is being restored, into any app.
func (c *change) filesInRestore(id api.BackupID) bool {
	for r := range c.BusyVolumes() {
		if r.RestoringFiles() && r.Restore.Backup == id {
			return true
		}
	}
	return false
}

func (cmd DropVolumeBackup) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	switch b := r.Backup(cmd.Backup); {
	case b == nil:
		return api.NotFoundSee("backup", string(cmd.Backup), nil, listBackupsCommand(&r))
	case b.Status == api.BackupRunning:
		return api.Errorf(api.CodeConflict, "backup %s has not ended", b.ID)
	case b.Set != nil:
		return partOfApp(b.ID, r.App, b.Set)
	case c.filesInRestore(b.ID):
		return api.Errorf(api.CodeConflict, "backup %s is being restored", b.ID)
	}
	r.Backups = slices.DeleteFunc(r.Backups, func(b api.VolumeBackup) bool { return b.ID == cmd.Backup })
	c.saveVolume(r)
	c.event("backup.deleted", r.App, r.Name(), string(cmd.Backup))
	return nil
}

// interruptFiles ends the backup and the move of a record, if it has any in progress.
func (c *change) interruptFiles(r *api.VolumeRecord, why string) {
	if b := r.BackingUp(); b != nil {
		b.Status, b.Message, b.Ended = api.BackupFailed, why, c.at
	}
	if r.Moving() {
		c.failMove(r, why)
	}
}
