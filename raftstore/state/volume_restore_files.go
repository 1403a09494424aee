package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// The restore of the volumes of a service needs no process: the leader sends the files to a node. In all commands but
// the first, Into is the directory of Restore.Into, which tells the restore from others.
type (
	// BeginFileRestore asks to restore a backup of the record Volume of the app From. It goes into that record, or, if App
	// is another app, into the same service and slot there, which need not have run. Without Backup it takes the newest
	// one. Path is as in api.FileRestore, and Suffix as in GiveUpVolume. It returns the ID of the record that is filled.
	BeginFileRestore struct {
		App, From api.AppName
		Volume    api.VolumeID
		Backup    api.BackupID
		Path      string
		Suffix    string
		// Rescue stands in place of a backup, with a Process and a Path. Apply finds the record.
		Rescue *api.Rescue `json:",omitempty" since:"13"`
	}
	// StartFileRestore records that the leader begins to copy, to a node.
	StartFileRestore struct {
		App    api.AppName
		Volume api.VolumeID
		Into   string
		Node   api.NodeID
	}
	// PauseFileRestore stops the copies that use the volumes, so that one path can be replaced.
	PauseFileRestore struct {
		App    api.AppName
		Volume api.VolumeID
		Into   string
	}
	// EndFileRestore is EndRestore for files.
	EndFileRestore struct {
		App     api.AppName
		Volume  api.VolumeID
		Into    string
		Failure string
		Reason  api.Reason `json:",omitzero" since:"13"`
	}
)

// Type names of the commands in the log.
func (BeginFileRestore) Type() string { return "begin_file_restore" }
func (StartFileRestore) Type() string { return "start_file_restore" }
func (PauseFileRestore) Type() string { return "pause_file_restore" }
func (EndFileRestore) Type() string   { return "end_file_restore" }

// RestoreNewest returns the command that replaces the volumes of a service with their newest backup, on any node.
func RestoreNewest(r *api.VolumeRecord, suffix string) BeginFileRestore {
	return BeginFileRestore{App: r.App, From: r.App, Volume: r.ID, Suffix: suffix}
}

// restorable returns the backup of a record that a restore takes.
func restorable(r *api.VolumeRecord, id api.BackupID) (*api.VolumeBackup, *api.Error) {
	b, see := r.Backup(id), listBackupsCommand(r)
	if id == "" {
		b = r.NewestBackup()
	}
	switch {
	case r.Resource != "":
		return nil, api.Errorf(api.CodeInvalid, "%s is a database; restore it with: slipway backups restore %[1]s -a %s",
			r.Name(), r.App)
	case b == nil && id == "":
		return nil, api.Errorf(api.CodeNotFound, "there is no backup of the volumes of %s; see: %s", r.Name(), see)
	case b == nil:
		return nil, api.NotFoundSee("backup", string(id), nil, see)
	case !b.Status.Kept():
		return nil, api.Errorf(api.CodeConflict, "backup %s is %s, so nothing was restored; see: %s", b.ID, b.Status, see)
	}
	return b, nil
}

func (cmd BeginFileRestore) apply(c *change) *api.Error {
	if cmd.Rescue != nil {
		return c.beginRescue(cmd)
	}
	from, err := c.volume(cmd.From, cmd.Volume)
	if err != nil {
		return err
	}
	b, err := restorable(&from, cmd.Backup)
	if err != nil {
		return err
	}
	r, err := c.toRestore(&from, cmd)
	if err != nil {
		return err
	}
	if err := c.refusal(api.OpRestore, &r); err != nil {
		return err
	}
	r.Shared = union(r.Shared, c.sharedAt(r.Key()))
	into := api.Generation{Number: r.Current.Number, Directory: "@" + cmd.Suffix, Created: c.at}
	what := fmt.Sprintf("%q of backup %s", cmd.Path, b.ID)
	if cmd.Path == "" {
		into = c.nextGeneration(&r, cmd.Suffix)
		into.Backup, into.Used = b.ID, b.Volumes
		what = fmt.Sprintf("backup %s into generation %d", b.ID, into.Number)
	} else if err := c.checkPath(&r, b, cmd.Path); err != nil {
		return err
	}
	r.Restore = &api.Restore{Backup: b.ID, Status: api.RestoreRunning, Into: into, Author: c.actor,
		Course: c.newCourse(cmd.Suffix),
		Files:  &api.FileRestore{App: from.App, Volume: from.ID, Newest: cmd.Backup == "", Path: cmd.Path}}
	c.saveVolume(r)
	c.value = string(r.ID)
	c.event("restore.started", r.App, r.Name(), what)
	return nil
}

// toRestore returns a copy of the record that a restore fills, or a new one.
func (c *change) toRestore(from *api.VolumeRecord, cmd BeginFileRestore) (r api.VolumeRecord, err *api.Error) {
	a, err := c.app(cmd.App)
	if err != nil {
		return r, err
	}
	k := from.Key()
	if a.Name != from.App {
		if k, err = c.homeLike(from, a.Name); err != nil {
			return r, err
		}
	}
	spec, ok := c.SpecAt(k)
	switch {
	case a.Deleting:
		return r, api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	case !ok || !c.takesRestores(spec) || spec.Database() != "":
		return r, api.Errorf(api.CodeConflict,
			"app %s has no service %s with volumes, so nothing was restored; deploy a manifest that has it", k.App, k.Service)
	case spec.Agent && c.noPerNodeRestore(from, a.Name) != nil:
		return r, c.noPerNodeRestore(from, a.Name)
	case a.Name == from.App:
		return c.volume(from.App, from.ID)
	case volumeSlot(spec, from.Slot) != from.Slot:
		return r, api.Errorf(api.CodeConflict,
			"the backup is of copy %d, and the copies of %s do not have their own volumes; write stateful: true", from.Slot, k)
	}
	for _, known := range c.VolumesOf(k) {
		if known.Slot != from.Slot {
			continue
		}
		for _, name := range known.Current.Used {
			if cmd.Path == "" && len(known.Shared) > 0 && !slices.Contains(from.Current.Used, name) {
				return r, api.Errorf(api.CodeConflict,
					"the backup has no volume %s, which would become empty, so nothing was restored; use --path", name)
			}
		}
		return c.volume(a.Name, known.ID)
	}
	return api.VolumeRecord{
		ID: api.VolumeID("V" + strings.ToUpper(cmd.Suffix)), App: a.Name, Service: k.Service, Slot: from.Slot,
		Generations: 1, Current: api.Generation{Number: 1, Directory: VolumeDir(&a), Created: c.at},
	}, nil
}

// checkPath returns why one path of a backup cannot go into the generation in use.
func (c *change) checkPath(r *api.VolumeRecord, b *api.VolumeBackup, path string) *api.Error {
	inside, err := b.Locate(path)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "%s", err)
	}
	name, _, _ := strings.Cut(inside, "/")
	if loss := c.LossOf(r); loss != nil {
		return api.Errorf(api.CodeConflict, "%s; restore all of them, without --path", loss.Cause)
	}
	if !slices.Contains(r.Current.Used, name) {
		return api.Errorf(api.CodeConflict, "%s has no volume %s now; restore all volumes, without --path", r.Name(), name)
	}
	return nil
}

// restoringFiles returns a copy of a record whose restore is in progress.
func (c *change) restoringFiles(app api.AppName, id api.VolumeID, into string) (api.VolumeRecord, *api.Error) {
	r, err := c.volume(app, id)
	if err == nil && (!r.RestoringFiles() || r.Restore.Into.Directory != into) {
		return r, api.Errorf(api.CodeConflict, "the restore of %s has ended", r.Name())
	}
	if err == nil {
		r.Restore.Files = new(*r.Restore.Files)
	}
	return r, err
}

// RestoredBackup returns the backup that the restore of a record takes; nil if it is gone. Until the leader begins to
// copy, a newer one may be found in the vault.
func (v *View) RestoredBackup(r *api.VolumeRecord) *api.VolumeBackup {
	files := r.Restore.Files
	from, ok := v.Volume(files.App, files.Volume)
	switch {
	case !ok:
		return nil
	case files.Newest && files.Path == "" && files.Started.IsZero():
		return from.NewestBackup()
	}
	return from.Backup(r.Restore.Backup)
}

// RestoreNode returns the node that the restore of a record should go to, or why there is none.
func (v *View) RestoreNode(r *api.VolumeRecord) (node api.NodeID, whyNot string) {
	b := v.RestoredBackup(r)
	if r.Restore.Files.Path != "" || b == nil || r.PerNode && r.Current.Node != "" {
		return r.Current.Node, ""
	}
	if n, ok := v.Node(r.Current.Node); ok && eligible(n) && r.Current.Missing.IsZero() &&
		v.Refusal(r, n, b.Size) == "" {
		return n.ID, ""
	}
	node, whyNot = v.OtherNode(r, b.Size)
	if n, ok := v.Node(r.Current.Node); ok && node == "" {
		if own := v.Refusal(r, n, b.Size); own != "" {
			return "", fmt.Sprintf("node %s %s; %s", n.Name, own, whyNot)
		}
		return n.ID, ""
	}
	return node, whyNot
}

func (cmd StartFileRestore) apply(c *change) *api.Error {
	r, err := c.restoringFiles(cmd.App, cmd.Volume, cmd.Into)
	if err != nil {
		return err
	}
	b := c.RestoredBackup(&r)
	switch {
	case b == nil && r.Restore.Files.Rescue == nil:
		return api.Errorf(api.CodeNotFound, "backup %s was deleted", r.Restore.Backup)
	case !r.Restore.Files.Started.IsZero():
		return api.Errorf(api.CodeConflict, "the restore of %s has begun already", r.Name())
	}
	r.Restore.Files.Started = c.at
	if into := &r.Restore.Into; r.Restore.Files.Path == "" {
		r.Restore.Backup = b.ID
		into.Node, into.NodeName, into.Backup, into.Used = cmd.Node, c.NodeName(cmd.Node), b.ID, b.Volumes
	}
	c.saveVolume(r)
	return nil
}

func (cmd PauseFileRestore) apply(c *change) *api.Error {
	r, err := c.restoringFiles(cmd.App, cmd.Volume, cmd.Into)
	if err != nil {
		return err
	}
	if err := c.checkPause(&r); err != nil {
		return err
	}
	r.Restore.Files.Stopped = cmp.Or(r.Restore.Files.Stopped, c.at)
	c.pause(&r)
	return nil
}

func (cmd EndFileRestore) apply(c *change) *api.Error {
	r, err := c.restoringFiles(cmd.App, cmd.Volume, cmd.Into)
	if err != nil {
		return err
	}
	into := r.Restore.Into
	switch {
	case cmd.Failure != "":
		amend(&r.Restore.Course, because(cmd.Reason))
		c.failRestore(&r, cmd.Failure)
	case r.Restore.Files.Path != "":
		r.Restore.Status, r.Restore.Ended = api.RestoreDone, c.at
		c.event("restore.done", r.App, r.Name(), fmt.Sprintf("%q of %s", r.Restore.Files.Path, r.Restore.Source()))
		c.saveVolume(r)
		c.forgetStray(r.Restore.Files.Rescue)
	case !c.keeps(into.Node):
		c.failRestore(&r, fmt.Sprintf("node %s, where the backup was unpacked, takes no processes now", into.NodeName))
	default:
		c.useFilled(&r)
	}
	return nil
}

// filesBack returns the command that restores the lost volumes of a service, and when their backup was made.
func (v *View) filesBack(r *api.VolumeRecord) (command string, made time.Time) {
	b := r.NewestBackup()
	if spec, ok := v.SpecAt(r.Key()); b == nil || !ok || !v.takesRestores(spec) {
		return "", made
	}
	return fmt.Sprintf("slipway backups restore %s -a %s", v.BackupName(r), r.App), b.Created
}

// listBackupsCommand returns the command that lists the backups of a record.
func listBackupsCommand(r *api.VolumeRecord) string {
	return fmt.Sprintf("slipway backups list %s -a %s", r.Name(), r.App)
}

// BackupName returns what names a record in `slipway backups`. That is its ID if the name would be ambiguous, as it is
// when a database and a service have the same name.
func (v *View) BackupName(r *api.VolumeRecord) string {
	namesake := api.ResourceName(r.Name()).Service()
	if r.Serves() {
		namesake = api.ServiceName(r.Name())
	}
	if len(v.VolumesOf(api.ServiceKey{App: r.App, Service: namesake})) > 0 {
		return string(r.ID)
	}
	if r.Resource != "" {
		return r.Name()
	}
	return v.VolumeName(r)
}

// VolumeName returns what names a record in a command: its service, or its ID if that has several.
func (v *View) VolumeName(r *api.VolumeRecord) string {
	if len(v.VolumesOf(r.Key())) > 1 {
		return string(r.ID)
	}
	return r.Name()
}
