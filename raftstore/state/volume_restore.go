package state

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// A restore has three steps. The data in use do not change before the last one, so it can fail at any point.
type (
	// BeginRestore adds a generation to the volume of a resource, to be filled from a backup. It returns the ID of the
	// record. Suffix is as in GiveUpVolume. With a Point, which may be of another app, Backup is its base backup.
	BeginRestore struct {
		Key    api.ServiceKey
		Backup api.BackupID
		Suffix string
		Point  *api.Point `json:",omitempty"`
	}
	// FillVolume creates the process that loads the backup. Its node becomes that of the generation.
	FillVolume struct {
		Volume     api.VolumeID
		Generation int32
		Process    api.Process
	}
	// EndRestore puts the generation into use. If Failure says why it must not be used, it is deleted instead.
	EndRestore struct {
		App        api.AppName
		Volume     api.VolumeID
		Generation int32
		Failure    string
		Reason     api.Reason `json:",omitzero" since:"13"`
		// Notes say what the new generation lacks.
		Notes string `json:",omitempty"`
	}
)

// Type names of the commands in the log.
func (BeginRestore) Type() string { return "begin_restore" }
func (FillVolume) Type() string   { return "fill_volume" }
func (EndRestore) Type() string   { return "end_restore" }

func (cmd BeginRestore) apply(c *change) *api.Error {
	return c.beginRestoreFrom(cmd, cmd.Key.App)
}

// beginRestoreFrom begins to restore a backup that the app from has.
func (c *change) beginRestoreFrom(cmd BeginRestore, from api.AppName) *api.Error {
	a, err := c.app(cmd.Key.App)
	if err != nil {
		return err
	}
	spec, ok := c.Spec(c.TargetRelease(&a), cmd.Key.Service)
	if from != a.Name { // a clone that has not been deployed
		spec, ok = c.SpecFor(cmd.Key)
	}
	if !ok || spec.Database() == "" || a.Deleting {
		return api.NotFound("database", string(cmd.Key.Service.Resource()), nil)
	}
	if cmd.Point == nil {
		all := c.Backups(from, "")
		at := slices.IndexFunc(all, func(b *api.Backup) bool { return b.ID == cmd.Backup && b.Status.Kept() })
		if at < 0 {
			return api.NotFoundSee("backup", string(cmd.Backup), nil, "slipway backups -a "+string(a.Name))
		}
		cmd.Point = all[at].Point
	}
	r := api.VolumeRecord{ // for a database that has never started
		ID: api.VolumeID("V" + strings.ToUpper(cmd.Suffix)), App: a.Name, Service: spec.Name, Slot: 1,
		Resource: spec.Resource, Generations: 1, Current: api.Generation{Number: 1, Directory: VolumeDir(&a), Created: c.at},
	}
	if known := c.VolumesOf(cmd.Key); len(known) > 0 {
		r = *known[0]
	}
	if err := c.refusal(api.OpRestore, &r); err != nil {
		return err
	}
	into := c.nextGeneration(&r, cmd.Suffix)
	into.Backup, into.Used = cmd.Backup, KeptVolumes(spec, 1)
	if cmd.Point != nil {
		into.Moment = cmd.Point.At
	}
	r.Restore = &api.Restore{Backup: cmd.Backup, Status: api.RestoreRunning, Into: into, Author: c.actor, Point: cmd.Point,
		Course: c.newCourse(cmd.Suffix)}
	c.saveVolume(r)
	c.value = string(r.ID)
	c.event("restore.started", r.App, r.Name(), fmt.Sprintf("%s into generation %d", into.Source(), into.Number))
	return nil
}

// restoring returns a copy of a record whose restore into a generation is in progress.
func (c *change) restoring(app api.AppName, id api.VolumeID, generation int32) (api.VolumeRecord, *api.Error) {
	r, err := c.volume(app, id)
	if err == nil && (!r.Restoring() || r.Restore.Into.Number != generation) {
		err = api.Errorf(api.CodeConflict, "the restore into generation %d of %s has ended", generation, r.Name())
	}
	return r, err
}

func (cmd FillVolume) apply(c *change) *api.Error {
	r, err := c.restoring(cmd.Process.App, cmd.Volume, cmd.Generation)
	if err != nil {
		return err
	}
	if r.Restore.Process != "" {
		return api.Errorf(api.CodeConflict, "process %s fills generation %d of %s already", r.Restore.Process,
			cmd.Generation, r.Name())
	}
	cmd.Process.Generation, r.Restore.Process = cmd.Generation, cmd.Process.ID
	c.saveVolume(r)
	return CreateProcess{Process: cmd.Process}.apply(c)
}

// placeRestore gives the generation that a process fills the node of the process, or returns why not.
func (c *change) placeRestore(p *api.Process) (reason string) {
	for _, known := range c.VolumesOf(p.Key()) {
		if r, err := c.restoring(p.App, known.ID, p.Generation); err == nil && r.Restore.Process == p.ID {
			r.Restore.Into.Node, r.Restore.Into.NodeName = p.Node, c.NodeName(p.Node)
			c.saveVolume(r)
			return ""
		}
	}
	return "its restore has ended"
}

func (cmd EndRestore) apply(c *change) *api.Error {
	r, err := c.restoring(cmd.App, cmd.Volume, cmd.Generation)
	if err != nil {
		return err
	}
	into := r.Restore.Into
	p, filled := c.Process(r.Restore.Process)
	switch {
	case cmd.Failure != "":
		amend(&r.Restore.Course, because(cmd.Reason))
		c.failRestore(&r, cmd.Failure)
	case !filled || p.Observed.State != api.StateExited:
		c.failRestore(&r, "the database that loaded the backup has not shut down")
	case !c.keeps(into.Node):
		c.failRestore(&r, fmt.Sprintf("node %s, where the backup was loaded, takes no processes now", into.NodeName))
	case r.Restore.KeepsData():
		c.useCopy(&r, cmd.Notes)
	default:
		if !c.older().restoresDropNotes() {
			r.Restore.Message = cmd.Notes
		}
		c.useFilled(&r)
	}
	return nil
}

// useRestored ends a restore, and puts the generation that it has filled into use.
func (c *change) useRestored(r *api.VolumeRecord) {
	into := r.Restore.Into
	r.Current.Retained = CourseOf(r).Automatic // use moves it to the older generations
	c.keepUntilProved(r)
	r.Restore.Status, r.Restore.Ended = api.RestoreDone, c.at
	c.announceUse(r)
	c.endHistory(r)
	c.use(r, into, into.Source()+" was restored")
}

// failRestore ends a restore, and leaves the data in use as they are. What it has loaded is deleted soon.
func (c *change) failRestore(r *api.VolumeRecord, why string) {
	c.failOneRestore(r, why)
	c.failTogether(r)
}

// failOneRestore is failRestore without the other parts of the restore of an app.
func (c *change) failOneRestore(r *api.VolumeRecord, why string) {
	if r.Isolated() {
		c.restartDatabase(r, "its "+restoreWord(r)+" has failed")
	}
	r.Restore.Status, r.Restore.Message, r.Restore.Ended = api.RestoreFailed, why, c.at
	c.discardLoaded(r, "the restore has failed")
	c.saveVolume(*r)
	c.event(restoreWord(r)+".failed", r.App, r.Name(), why)
}

// discardLoaded stops the process that fills a generation, and lets the generation be deleted.
func (c *change) discardLoaded(r *api.VolumeRecord, reason string) {
	if p, ok := c.Process(r.Restore.Process); ok && p.Live() {
		c.retire(p, api.StopData, reason)
	}
	if g := r.Restore.Into; g.Node != "" {
		g.Until, g.Unfinished = c.at, true
		r.Older = append(r.Older, g)
	}
}

// Interrupted reports whether a restore has failed because the leader changed, so that another may succeed.
func Interrupted(r *api.Restore) bool {
	return r.Course != nil && r.Course.Reason == api.ReasonInterrupted
}

// takeVolumes removes the records of a deleted app, and returns them.
func (c *change) takeVolumes(app api.AppName) (all []*api.VolumeRecord) {
	if c.older().volumesHaveNoRecords() {
		return nil
	}
	for _, known := range c.Volumes(app) {
		r, _ := c.volume(app, known.ID) // it exists
		if r.Restoring() {
			c.failRestore(&r, "the app was deleted")
		}
		c.interruptFiles(&r, "the app was deleted")
		c.eraseVolume(&r)
		all = append(all, &r)
	}
	return all
}
