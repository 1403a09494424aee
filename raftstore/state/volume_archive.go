package state

import (
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// The commands about the archive of a database. What it has is in the vault; the state has only a summary.
type (
	// NoteArchive records the summary, except Marks and Replaced. Gap says why the WAL could not be continued, if that
	// has just been found.
	NoteArchive struct {
		App     api.AppName
		Volume  api.VolumeID
		Archive api.Archive
		Gap     string
	}
	// MarkArchive records a restore point. It is refused once a hook of its deployment exists, so the point is always
	// before the hooks.
	MarkArchive struct {
		App    api.AppName
		Volume api.VolumeID
		Mark   api.Mark
	}
)

// Type names of the commands in the log.
func (NoteArchive) Type() string { return "note_archive" }
func (MarkArchive) Type() string { return "mark_archive" }

// marksMax is how many restore points of a database are kept.
const marksMax = 100

// AllVolumes iterates over the records of all apps that exist.
func (v *View) AllVolumes() iter.Seq[*api.VolumeRecord] { return table.Values(v.volumes, "") }

// Unmarked returns the databases that can get a restore point for a deployment, and have none yet. There are none once
// a hook of the deployment exists.
func (v *View) Unmarked(d *api.Deployment) (records []*api.VolumeRecord) {
	for r := range table.Values(v.volumes, string(d.App)+"/") {
		spec, ok := v.Spec(d.Release, r.Service)
		if !ok || spec.HistoryDays() == 0 || r.Archive.Latest().IsZero() || r.Archive.Stalled != nil ||
			slices.ContainsFunc(r.Archive.Marks, func(m api.Mark) bool { return m.Deployment == d.ID }) {
			continue
		}
		if v.Primary(r.Key()) != nil {
			records = append(records, r)
		}
	}
	if len(records) == 0 || v.hookBegun(d) {
		return nil
	}
	return records
}

// Primary returns the process of a resource that accepts connections; nil for none.
func (v *View) Primary(k api.ServiceKey) *api.Process {
	for p := range v.LiveOf(k) {
		if p.Kind == api.KindService && p.Ready && p.Desired == api.DesiredRun {
			return p
		}
	}
	return nil
}

func (v *View) hookBegun(d *api.Deployment) bool {
	for p := range v.ProcessesOfApp(d.App) {
		if p.Run != nil && p.Run.Hook == api.HookBefore && p.Run.Deployment == d.ID {
			return true
		}
	}
	return false
}

func (cmd NoteArchive) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	old, a := api.Archive{}, cmd.Archive
	if r.Archive != nil {
		old = *r.Archive
	}
	a.Outdated = a.Outdated || old.Outdated && !a.Replaced.Equal(old.Replaced) // the sender did not know yet
	a.Replaced = old.Replaced
	a.Marks = slices.DeleteFunc(slices.Clone(old.Marks), func(m api.Mark) bool {
		return len(a.Windows) > 0 && m.At.Before(a.Windows[0].From)
	})
	if old.Through.After(a.Through) {
		a.Through = old.Through
	}
	r.Archive = &a
	c.saveVolume(r)
	c.archiveEvents(&r, &old, cmd.Gap)
	return nil
}

// archiveEvents announces what has gone wrong since the last summary.
func (c *change) archiveEvents(r *api.VolumeRecord, old *api.Archive, gap string) {
	a := r.Archive
	if gap != "" {
		c.event("archive.gap", r.App, r.Name(), gap)
	}
	if a.Stalled != nil && old.Stalled == nil {
		c.event("archive.stalled", r.App, r.Name(), a.Stalled.Message)
	}
	if !a.Shortened.IsZero() && len(a.Windows) > 0 && (old.Shortened.IsZero() || a.Earliest().After(old.Earliest())) {
		c.event("archive.shortened", r.App, r.Name(),
			"old history was deleted to free disk space; the restore window now begins at "+api.FormatMoment(a.Earliest()))
	}
	if a.BaseFailed != nil && old.BaseFailed == nil {
		c.event("archive.failed", r.App, r.Name(), a.BaseFailed.Message)
	}
	if b := a.Base; b != nil && b.Status == api.BackupDamaged &&
		(old.Base == nil || old.Base.ID != b.ID || old.Base.Status != b.Status) {
		c.event("archive.damaged", r.App, r.Name(), "base backup "+string(b.ID)+": "+b.Message)
	}
}

func (cmd MarkArchive) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	d, ok := c.Deployment(cmd.Mark.Deployment)
	if !ok || d.Hooked || d.Status != api.DeployRunning ||
		!slices.ContainsFunc(c.Unmarked(d), func(other *api.VolumeRecord) bool { return other.ID == r.ID }) {
		return api.Errorf(api.CodeConflict, "deployment %s does not wait for a restore point of %s", cmd.Mark.Deployment,
			r.Name())
	}
	a := *r.Archive
	a.Marks = append(slices.Clone(a.Marks[max(0, len(a.Marks)-marksMax+1):]), cmd.Mark)
	r.Archive = &a
	c.saveVolume(r)
	c.changes.MarkApp(r.App)
	return nil
}

// endHistory notes that other data come into use, whose WAL must not be mixed with that of before.
func (c *change) endHistory(r *api.VolumeRecord) {
	if r.Archive == nil && r.Restore != nil && r.Restore.Import != nil && c.wantsArchive(r) {
		r.Archive = &api.Archive{} // the vault may have a base backup that has not been reported yet
	}
	if r.Archive != nil {
		r.Archive = new(*r.Archive)
		r.Archive.Replaced, r.Archive.Outdated = c.at, true
	}
}

// archiveWayBack is wayBack for a database whose archive is newer than a backup, which may be nil; "" for any other.
func (v *View) archiveWayBack(r *api.VolumeRecord, b *api.Backup) (command, backup string) {
	latest := r.Archive.Latest()
	if latest.IsZero() || b != nil && (b.Created.After(latest) || r.Archive.Outdated) {
		return "", ""
	}
	return "slipway backups restore " + v.BackupName(r) + " -a " + string(r.App),
		"the archive has all commits up to " + latest.UTC().Format("2006-01-02 15:04") + " UTC or later"
}
