package state

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
)

// A restore needs no client after its first command. It is loaded, waits for the backup of the data that it
// replaces and for the users of that data, and comes into use.
type (
	// BeginOwnedRestore begins one of three restores, which a new leader begins anew. With Save, it also begins a backup
	// with that ID of what the restore replaces; Parts is then as in BeginAppBackup. It returns the ID of the operation.
	BeginOwnedRestore struct {
		Database *BeginRestore     `json:",omitempty"`
		Files    *BeginFileRestore `json:",omitempty"`
		Whole    *BeginAppRestore  `json:",omitempty"`
		Save     api.BackupID      `json:",omitempty"`
		Parts    []api.BackupID    `json:",omitempty"`
		// Automatic is as in api.Course. Such a restore comes into use only while the old data is still lost.
		Automatic bool `json:",omitzero" since:"14"`
	}
	// BackUpForRestore begins the backup that a restore still needs; see OwesBackup. Parts is as in BeginOwnedRestore.
	// Again is the ID for a backup that takes the place of an interrupted one.
	BackUpForRestore struct {
		App       api.AppName
		Operation api.OperationID
		Parts     []api.BackupID
		Again     api.BackupID
	}
	// RetryRestore throws away what another leader has loaded into a directory. Suffix is as in GiveUpVolume.
	RetryRestore struct {
		App    api.AppName
		Volume api.VolumeID
		Into   string
		Suffix string
	}
	// UseRestore puts a restore into use that is Filled, with all its parts, unless something still uses their data.
	UseRestore struct {
		App    api.AppName
		Volume api.VolumeID
	}
)

// Type names of the commands in the log.
func (BeginOwnedRestore) Type() string { return "begin_owned_restore" }
func (BackUpForRestore) Type() string  { return "back_up_for_restore" }
func (RetryRestore) Type() string      { return "retry_restore" }
func (UseRestore) Type() string        { return "use_restore" }

// restoreRetries is how many more leaders begin a restore.
const restoreRetries = 3

func (cmd BeginOwnedRestore) apply(c *change) *api.Error {
	var app api.AppName
	var id api.OperationID
	var err *api.Error
	switch {
	case cmd.Database != nil:
		app, id, err = cmd.Database.Key.App, api.OperationOf(cmd.Database.Suffix), cmd.Database.apply(c)
	case cmd.Files != nil:
		app, id, err = cmd.Files.App, api.OperationOf(cmd.Files.Suffix), cmd.Files.apply(c)
	case cmd.Whole != nil && len(cmd.Whole.Suffixes) > 0:
		app, id, err = cmd.Whole.App, api.OperationOf(cmd.Whole.Suffixes[0]), cmd.Whole.apply(c)
	default:
		err = api.Errorf(api.CodeInvalid, "there is nothing to restore")
	}
	if err != nil {
		return err
	}
	course, parts := api.Course{ID: id, Retries: restoreRetries, Automatic: cmd.Automatic}, c.PartsOf(app, id)
	if cmd.Save != "" {
		switch unsaved := c.saveFirst(cmd, parts[0]); {
		case unsaved == nil:
			course.Before = cmd.Save
		case c.needsBackupFirst(parts) && !replacesPath(parts[0]) && len(c.BackupsRunning(app)) > 0:
			course.Before, course.Deferred = cmd.Save, true
		case c.needsBackupFirst(parts):
			return api.Errorf(unsaved.Code, "%s", withoutBackup(unsaved.Message))
		default:
			course.Unsaved = c.storedMessage(unsaved)
		}
	}
	for _, part := range parts {
		r, _ := c.volume(app, part.ID) // it exists
		r.Restore.Course = &course
		c.saveVolume(r)
	}
	c.value = string(id)
	return nil
}

func (cmd BackUpForRestore) apply(c *change) *api.Error {
	parts := c.PartsOf(cmd.App, cmd.Operation)
	if len(parts) == 0 || !c.OwesBackup(parts[0]) {
		return api.Errorf(api.CodeConflict, "restore %s does not wait for its backup", cmd.Operation)
	}
	first, course := parts[0].Restore, *parts[0].Restore.Course
	if !course.Deferred {
		course.Before, course.Retries = cmd.Again, course.Retries-1
	}
	begin := BeginOwnedRestore{Save: course.Before, Parts: cmd.Parts}
	if first.Set != "" {
		begin.Whole = &BeginAppRestore{}
	} else if first.Files != nil {
		begin.Files = &BeginFileRestore{}
	}
	c.actor = first.Author // a backup by the rack would count as a nightly one
	course.Deferred = false
	if err := c.saveFirst(begin, parts[0]); err != nil {
		course.Unsaved = c.storedMessage(err)
	}
	for _, part := range parts {
		r, _ := c.volume(cmd.App, part.ID) // it exists
		r.Restore.Course = &course
		c.saveVolume(r)
	}
	return nil
}

// OwesBackup reports whether a restore has yet to begin the backup that precedes it: another backup was running, or a
// change of leader has interrupted its own.
func (v *View) OwesBackup(r *api.VolumeRecord) bool {
	if !r.Restoring() || r.Restore.Kind() != api.OpRestore || replacesPath(r) || r.Restore.Filled {
		return false
	}
	course := CourseOf(r)
	if course.Deferred || course.Before == "" || course.Retries == 0 {
		return course.Deferred
	}
	interrupted := func(b api.VolumeBackup) bool { // a new leader resumes the backup of a database by itself
		own := b.ID == course.Before || b.Set != nil && b.Set.ID == course.Before
		return own && !b.Status.Kept() && b.Reason == api.ReasonInterrupted
	}
	return v.needsBackupFirst(v.PartsOf(r.App, RestoreID(r))) && slices.ContainsFunc(v.Volumes(r.App),
		func(other *api.VolumeRecord) bool { return slices.ContainsFunc(other.Backups, interrupted) })
}

func replacesPath(r *api.VolumeRecord) bool {
	return r.Restore.Files != nil && r.Restore.Files.Path != ""
}

// needsBackupFirst reports whether a restore that asks for a backup of what it replaces must not go ahead without it.
// It may if nothing was written, or if a part is lost: no backup can succeed then, and the restore is what brings the
// app back. The other parts keep their replaced generations, so it can still be undone.
func (v *View) needsBackupFirst(parts []*api.VolumeRecord) bool {
	hasData := func(r *api.VolumeRecord) bool { return len(r.Current.Used) > 0 }
	isLost := func(r *api.VolumeRecord) bool { return v.LossOf(r) != nil }
	return slices.ContainsFunc(parts, replacesPath) ||
		!v.older().restoresGoAheadUnsaved() && slices.ContainsFunc(parts, hasData) &&
			!slices.ContainsFunc(parts, isLost)
}

// PartsOf returns the records that a restore or an upgrade fills, or has filled.
func (v *View) PartsOf(app api.AppName, id api.OperationID) []*api.VolumeRecord {
	return slices.DeleteFunc(v.Volumes(app),
		func(r *api.VolumeRecord) bool { return r.Restore == nil || RestoreID(r) != id })
}

// saveFirst begins the backup of what the restore of a record replaces. If it cannot, it has changed nothing.
func (c *change) saveFirst(cmd BeginOwnedRestore, r *api.VolumeRecord) *api.Error {
	a, _ := c.App(r.App)
	switch {
	case cmd.Whole != nil:
		if err := c.NoAppBackup(a, ""); err != nil {
			return err
		}
		return BeginAppBackup{App: r.App, Set: api.BackupSet{ID: cmd.Save, Before: r.Restore.Set},
			Parts: cmd.Parts}.apply(c)
	case cmd.Files != nil:
		return BeginVolumeBackup{App: r.App, Volume: r.ID, Backup: cmd.Save, Before: r.Restore.Backup}.apply(c)
	case !c.willServe(r.Key()) && c.older().restoresGoAheadUnsaved():
		return api.Errorf(api.CodeConflict, "%s does not run", r.Name())
	}
	if err := c.NoDump(r.Key()); err != nil {
		return err
	}
	return c.putBackup(api.Backup{
		ID: cmd.Save, App: r.App, Resource: r.Service.Resource(), Status: api.BackupRunning, Author: c.actor, Created: c.at,
		Type: r.Resource, Image: c.VersionIn(c.TargetRelease(a), r.Service).Image, Before: r.Restore.Backup,
	})
}

// NoDump returns why a database cannot be backed up now; nil if it can.
func (v *View) NoDump(k api.ServiceKey) *api.Error {
	if v.willServe(k) {
		return nil
	}
	next := fmt.Sprintf("see why: slipway why %s -a %s", k.Service, k.App)
	if a, ok := v.App(k.App); ok {
		if r, ok := v.Release(a.Release); ok && r.Stopped {
			next = fmt.Sprintf("start the app first: slipway apps start %s", k.App)
		}
	}
	return api.Errorf(api.CodeConflict, "%s does not run, so it cannot be backed up; %s", k.Service.Resource(), next)
}

// willServe reports whether a database is ready, or only restarts.
func (v *View) willServe(k api.ServiceKey) bool {
	return v.Primary(k) != nil || slices.ContainsFunc(v.RecordedVolumes(k),
		func(r *api.VolumeRecord) bool { return v.Blocker(api.OpBackup, r) != nil })
}

// Saved returns the status of the backup that the restore of a record makes first, with its message; "" for none.
func (v *View) Saved(r *api.VolumeRecord) (status api.BackupStatus, message string) {
	if r.Restore.Course == nil || r.Restore.Course.Before == "" {
		return "", ""
	}
	switch course := r.Restore.Course; {
	case v.OwesBackup(r):
		return api.BackupRunning, ""
	case course.Deferred:
		return "", ""
	case course.Unsaved != "":
		return api.BackupFailed, course.Unsaved
	}
	id := r.Restore.Course.Before
	if b := r.Backup(id); b != nil {
		return b.Status, b.Message
	}
	if b, ok := v.Backup(fmt.Sprintf("%s/%s", r.Key(), id)); ok {
		return b.Status, b.Message
	}
	whole, err := v.AppBackup(r.App, string(id))
	if err != nil {
		return api.BackupFailed, "it was deleted"
	}
	for _, part := range whole.Members {
		if !part.Status.Kept() {
			message = cmp.Or(message, part.Called()+": "+part.Message)
		}
	}
	return whole.Status, message
}

// Loads reports whether the leader has to load the restore or upgrade of a record now.
func (v *View) Loads(r *api.VolumeRecord) bool {
	if !r.Restoring() || r.Restore.Filled {
		return false
	}
	status, _ := v.Saved(r)
	return (status != api.BackupRunning || v.loadsBesideDump(r)) && v.NoWayBack(r) == ""
}

// loadsBesideDump reports whether a restore may be loaded while its own backup is being made. That of one database may,
// because loading changes nothing that the dump reads, and a new leader resumes a dump by itself.
func (v *View) loadsBesideDump(r *api.VolumeRecord) bool {
	return r.Restore.Kind() == api.OpRestore && r.Restore.Files == nil && r.Restore.Set == "" && !v.OwesBackup(r) &&
		!v.older().restoresAwaitProofs()
}

// NoWayBack returns why a restore must fail: the backup before it has. It returns "" if the restore may go on.
func (v *View) NoWayBack(r *api.VolumeRecord) string {
	status, message := v.Saved(r)
	if status == "" || status == api.BackupRunning || status.Kept() || r.Restore.Kind() != api.OpRestore ||
		!v.needsBackupFirst(v.PartsOf(r.App, RestoreID(r))) {
		return ""
	}
	return withoutBackup(fmt.Sprintf("backup %s %s: %s", r.Restore.Course.Before, status, message))
}

func withoutBackup(why string) string {
	return why + "; nothing was restored; to go on without a backup, add --no-backup"
}

// MayRetry reports whether RetryRestore is accepted for a record. A path may have been replaced once it has paused.
func MayRetry(r *api.VolumeRecord) bool {
	return ChangeOf(r) == api.OpRestore && CourseOf(r).Retries > 0 && !r.Restore.Filled && r.Paused() == ""
}

func (cmd RetryRestore) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if !MayRetry(&r) || r.Restore.Into.Directory != cmd.Into {
		return api.Errorf(api.CodeConflict, "the restore of %s cannot begin anew", r.Name())
	}
	c.discardLoaded(&r, "its restore begins anew")
	into := &r.Restore.Into
	if replacesPath(&r) {
		into.Directory = "@" + cmd.Suffix
	} else {
		next := c.nextGeneration(&r, cmd.Suffix)
		into.Number, into.Directory, into.Node, into.NodeName = next.Number, next.Directory, "", ""
	}
	if files := r.Restore.Files; files != nil {
		r.Restore.Files = &api.FileRestore{App: files.App, Volume: files.Volume, Path: files.Path, Rescue: files.Rescue}
	}
	r.Restore.Process = ""
	amend(&r.Restore.Course, func(course *api.Course) { course.Retries-- })
	c.saveVolume(r)
	c.event("restore.retried", r.App, r.Name(), api.LeaderChanged)
	return nil
}

// NoSwitch returns what a restore that is Filled waits for: another part, its backup, or a user of any part's data.
func (v *View) NoSwitch(r *api.VolumeRecord) *api.Blocker {
	parts := append(v.fellows(r), r)
	for _, part := range parts {
		if !part.Restore.Filled {
			return &api.Blocker{Text: fmt.Sprintf("the data of %s is being loaded", part.Name())}
		}
	}
	if status, _ := v.Saved(r); (status == api.BackupRunning || v.NoWayBack(r) != "") && v.loadsBesideDump(r) {
		id := r.Restore.Course.Before
		return &api.Blocker{Kind: api.OpBackup, ID: api.OperationID(id), Text: fmt.Sprintf("backup %s is not stored", id)}
	}
	for _, part := range parts {
		if b := v.Blocker(part.Restore.Kind(), part); b != nil && !v.older().restoresSwitchAtOnce() {
			return b
		}
	}
	return nil
}

func (cmd UseRestore) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if !r.Restoring() || !r.Restore.Filled {
		return api.Errorf(api.CodeConflict, "no restore of %s waits to come into use", r.Name())
	}
	c.useFilled(&r)
	return nil
}

// useFilled records that a restore has been loaded. Unless it has to wait, it comes into use with its other parts.
func (c *change) useFilled(r *api.VolumeRecord) {
	if r.Restore.Set == "" && c.older().restoresSwitchAtOnce() {
		c.useRestored(r)
		return
	}
	if CourseOf(r).Automatic && c.LossOf(r) == nil {
		amend(&r.Restore.Course, because(api.ReasonCancelled))
		c.failRestore(r, fmt.Sprintf("node %s has returned with the original data", r.Current.NodeName))
		return
	}
	r.Restore.Filled = true
	c.saveVolume(*r)
	if c.NoSwitch(r) != nil {
		return
	}
	all := append(c.ownFellows(r), *r)
	for _, one := range all {
		if into := one.Restore.Into; !c.keeps(into.Node) {
			c.failRestore(&one, fmt.Sprintf("node %s, where it was loaded, takes no processes now", into.NodeName))
			return
		}
	}
	for _, one := range all {
		c.useRestored(&one)
	}
	c.forgetBackupOfClone(r)
}

// keeps reports whether a service can start on data that were loaded on a node. If it drains, they move afterwards.
func (v *View) keeps(node api.NodeID) bool {
	n, ok := v.Node(node)
	return ok && (eligible(n) || !v.older().drainingNodesRefuseUsers() && n.Status == api.NodeReady)
}
