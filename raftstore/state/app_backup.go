package state

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// A backup of a whole app has no record of its own. It is the backups of databases and volumes with the same
// api.BackupSet, so it goes wherever these go. They are deleted only together.
type (
	// BeginAppBackup starts a backup of each of the DataOf an app. Parts has an ID for each.
	BeginAppBackup struct {
		App   api.AppName
		Set   api.BackupSet
		Parts []api.BackupID
	}
	// DropAppBackup deletes all parts of a backup of an app.
	DropAppBackup struct {
		App    api.AppName
		Backup api.BackupID
	}
)

// Type names of the commands in the log.
func (BeginAppBackup) Type() string { return "begin_app_backup" }
func (DropAppBackup) Type() string  { return "drop_app_backup" }

// DataOf returns the databases of an app that the rack runs, and the records of the volumes of its services that have
// data. Those with other volumes on each node are left out.
func (v *View) DataOf(a *api.App) (databases []*api.ServiceSpec, volumes []*api.VolumeRecord) {
	r, ok := v.Release(a.Release)
	if !ok {
		return nil, nil
	}
	for i := range r.Services {
		switch spec := &r.Services[i]; {
		case !spec.Pinned():
		case spec.Database() != "":
			databases = append(databases, spec)
		case !slices.ContainsFunc(volumes, func(r *api.VolumeRecord) bool { return r.Service == spec.Home() }):
			volumes = append(volumes, slices.DeleteFunc(v.VolumesOf(spec.HomeIn(a.Name)),
				func(r *api.VolumeRecord) bool { return r.PerNode || len(r.Current.Used) == 0 })...)
		}
	}
	return databases, volumes
}

// AppBackups returns the backups of a whole app, newest first.
func (v *View) AppBackups(app api.AppName) (all []api.AppBackup) {
	add := func(set *api.BackupSet, first api.AppBackup, part api.BackupPart) {
		i := slices.IndexFunc(all, func(b api.AppBackup) bool { return b.ID == set.ID })
		if i < 0 {
			first.BackupSet, first.App = *set, app
			i, all = len(all), append(all, first)
		}
		all[i].Members = append(all[i].Members, part)
		all[i].Status = all[i].Worst()
	}
	for b := range table.Values(v.backups, string(app)+"/") {
		if b.Set != nil {
			add(b.Set, api.AppBackup{Author: b.Author, Created: b.Created}, api.BackupPart{
				ID: b.ID, Service: b.Resource.Service(), Type: b.Type, Status: b.Status, Message: b.Message, Size: b.Dump})
		}
	}
	for r := range table.Values(v.volumes, string(app)+"/") {
		for _, b := range r.Backups {
			if b.Set != nil {
				add(b.Set, api.AppBackup{Author: b.Author, Created: b.Created}, api.BackupPart{
					ID: b.ID, Service: r.Service, Volume: r.ID, Status: b.Status, Message: b.Message, Size: b.Size})
			}
		}
	}
	slices.SortFunc(all, func(a, b api.AppBackup) int {
		return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// AppBackup returns a backup of a whole app by its ID or its name.
func (v *View) AppBackup(app api.AppName, called string) (api.AppBackup, *api.Error) {
	var known []string
	for _, b := range v.AppBackups(app) {
		if string(b.ID) == called || b.Name == called && called != "" {
			return b, nil
		}
		known = append(known, cmp.Or(b.Name, string(b.ID)))
	}
	return api.AppBackup{}, api.NotFoundSee("backup", called, known, "slipway backups list -a "+string(app))
}

func (cmd BeginAppBackup) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	databases, volumes := c.DataToBackUp(&a, cmd.Set.Clone)
	set := cmd.Set
	set.Release, set.Parts = a.Release, len(databases)+len(volumes)
	if err := c.checkAppBackup(&a, &set, databases); err != nil {
		return err
	}
	if len(cmd.Parts) != set.Parts {
		return api.Errorf(api.CodeConflict, "app %q has changed meanwhile; try again", a.Name)
	}
	for i, spec := range databases {
		if err := c.putBackup(api.Backup{
			ID: cmd.Parts[i], App: a.Name, Resource: spec.Name.Resource(), Status: api.BackupRunning, Author: c.actor,
			Created: c.at, Type: spec.Resource, Image: spec.Image, Before: set.Before, Set: &set,
		}); err != nil {
			return err
		}
	}
	for i, r := range volumes {
		if err := (BeginVolumeBackup{
			App: a.Name, Volume: r.ID, Backup: cmd.Parts[len(databases)+i], Before: set.Before,
		}).apply(c); err != nil {
			return err
		}
		begun, _ := c.volume(a.Name, r.ID) // it exists
		begun.Backups[0].Set = &set
		c.saveVolume(begun)
	}
	c.event("app.backup", a.Name, string(set.ID), set.Name)
	return nil
}

// NoAppBackup returns why a backup of an app cannot begin now; nil if it can. If only another backup is in its way, the
// reason is api.ReasonBusy. clone is the app that it is to fill, if any.
func (v *View) NoAppBackup(a *api.App, clone api.AppName) *api.Error {
	databases, volumes := v.DataToBackUp(a, clone)
	for _, b := range v.BackupsRunning(a.Name) {
		return api.Errorf(api.CodeConflict, "backup %s has not ended", b).Because(api.ReasonBusy)
	}
	for _, r := range volumes {
		if err := v.NoBackup(r); err != nil {
			return err
		}
	}
	return v.checkAppBackup(a, &api.BackupSet{Parts: len(databases) + len(volumes)}, databases)
}

// BackupsRunning returns the backups of the data of an app that have not ended, beside which no other can begin.
func (v *View) BackupsRunning(app api.AppName) (all []api.BackupID) {
	for b := range v.BackupsOpen() {
		if b.App == app && b.Status == api.BackupRunning {
			all = append(all, b.ID)
		}
	}
	for _, r := range v.Volumes(app) {
		if b := r.BackingUp(); b != nil {
			all = append(all, b.ID)
		}
	}
	return all
}

// checkAppBackup returns why a backup of an app cannot begin, or could not become whole.
func (v *View) checkAppBackup(a *api.App, set *api.BackupSet, databases []*api.ServiceSpec) *api.Error {
	if set.Parts == 0 {
		return api.Errorf(api.CodeNotFound,
			"app %s has no database in the rack and no volume with data, so there is nothing to back up", a.Name)
	}
	other, err := v.AppBackup(a.Name, set.Name)
	if err == nil && (other.Status.Kept() || other.Status == api.BackupRunning) {
		return api.Errorf(api.CodeConflict, "backup %s of app %s has the name %s already; choose another one", other.ID,
			a.Name, set.Name)
	}
	for _, spec := range databases {
		if !v.willServe(api.ServiceKey{App: a.Name, Service: spec.Name}) {
			return api.Errorf(api.CodeConflict,
				"resource %s does not run, so nothing was backed up; see: slipway resources -a %s",
				spec.Name.Resource(), a.Name)
		}
	}
	return nil
}

// appBackupKind says which backups of an app push each other out.
type appBackupKind struct{ kept, before, clone bool }

// forgetOldAppBackups deletes the oldest backups of a whole app. Only one that can be restored pushes out others that
// can. The newest proved one stays. So does one that a restore needs, also while the data that it replaces are being
// saved.
func (c *change) forgetOldAppBackups(app api.AppName) {
	all, newer := c.AppBackups(app), map[appBackupKind]int{}
	if !c.older().datesAreTrusted() {
		slices.SortStableFunc(all, func(a, b api.AppBackup) int {
			return misdatedLast(FromFuture(a.Created, c.at), FromFuture(b.Created, c.at))
		})
	}
	proved := slices.IndexFunc(all,
		func(b api.AppBackup) bool { return b.Status == api.BackupProved && b.Before == "" && b.Clone == "" })
	for i, b := range all {
		kind, keep := appBackupKind{b.Status.Kept(), b.Before != "" || b.Proposal != "", b.Clone != ""}, api.AppBackupsKept
		if !kind.kept || kind.clone {
			keep = 2
		}
		if b.Status == api.BackupRunning {
			continue
		}
		if newer[kind]++; newer[kind] > keep && i != proved && b.ID != all[0].Before && !c.appBackupInRestore(&b) &&
			!c.fillsClone(&b) {
			c.forgetAppBackup(&b)
		}
	}
}

// fillsClone reports whether a clone is about to restore a backup.
func (v *View) fillsClone(b *api.AppBackup) bool {
	for clone := range v.Clones() {
		if clone.Backup == b.ID && clone.Ended.IsZero() {
			return true
		}
	}
	return false
}

func (c *change) appBackupInRestore(b *api.AppBackup) bool {
	for r := range c.Restores() {
		if slices.ContainsFunc(b.Members, func(p api.BackupPart) bool { return p.ID == r.Restore.Backup }) {
			return true
		}
	}
	return false
}

func (c *change) forgetAppBackup(b *api.AppBackup) {
	for _, part := range c.Backups(b.App, "") {
		if part.Set != nil && part.Set.ID == b.ID {
			c.forgetBackup(part)
		}
	}
	for _, part := range b.Members {
		if r, err := c.volume(b.App, part.Volume); err == nil {
			r.Backups = slices.DeleteFunc(r.Backups, func(one api.VolumeBackup) bool { return one.ID == part.ID })
			c.saveVolume(r)
		}
	}
}

func (cmd DropAppBackup) apply(c *change) *api.Error {
	b, err := c.AppBackup(cmd.App, string(cmd.Backup))
	switch {
	case err != nil:
		return err
	case b.Status == api.BackupRunning:
		return api.Errorf(api.CodeConflict, "backup %s has not ended", b.ID)
	case c.appBackupInRestore(&b):
		return api.Errorf(api.CodeConflict, "backup %s is being restored", b.ID)
	}
	c.forgetAppBackup(&b)
	c.event("backup.deleted", b.App, string(b.App), string(b.ID))
	return nil
}

// partOfApp returns the error for the deletion of one part of a backup of an app.
func partOfApp(id api.BackupID, app api.AppName, set *api.BackupSet) *api.Error {
	return api.Errorf(api.CodeConflict,
		"backup %s is a part of backup %s of the whole app; to delete all parts: slipway backups remove %[2]s -a %s",
		id, set.ID, app)
}
