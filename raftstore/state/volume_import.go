package state

import (
	"cmp"
	"fmt"

	"slipway/api"
)

// BeginImport adds a generation to the volume of a database, to be filled from a dump that the leader has received. It
// continues with FillVolume and EndRestore. Suffix is as in GiveUpVolume. Only logs of version 0.5 have it without
// Replace, followed by PauseDatabase.
type BeginImport struct {
	Key     api.ServiceKey
	Replace bool
	Size    api.Bytes
	Suffix  string
}

// Type is the name of the command in the log.
func (BeginImport) Type() string { return "begin_import" }

func (cmd BeginImport) apply(c *change) *api.Error {
	r, spec, err := c.database(cmd.Key)
	if err != nil {
		return err
	}
	if err := c.NoImport(&r, cmd.Replace); err != nil {
		return err
	}
	into := c.nextGeneration(&r, cmd.Suffix)
	into.Used, into.Imported = KeptVolumes(spec, 1), true
	r.Restore = &api.Restore{
		Status: api.RestoreRunning, Into: into, Author: c.actor, Course: c.newCourse(cmd.Suffix),
		Import: &api.ResourceImport{Replace: cmd.Replace, Size: cmd.Size},
	}
	c.saveVolume(r)
	effect := "is added to"
	if cmd.Replace {
		effect = "replaces"
	}
	c.event("import.started", r.App, r.Name(),
		fmt.Sprintf("a dump of %s %s the data, in generation %d", cmd.Size, effect, into.Number))
	return nil
}

// NoImport returns why an import into a database cannot begin now; nil if it can.
func (v *View) NoImport(r *api.VolumeRecord, replace bool) *api.Error {
	if err := v.refusal(api.OpImport, r); err != nil || replace {
		return err
	}
	if err := v.checkStarted(r); err != nil || v.willServe(r.Key()) {
		return err
	}
	return api.Errorf(api.CodeConflict,
		"resource %s is not running, so a dump cannot be added to its data; see: slipway why %s -a %s",
		r.Name(), r.Service, r.App)
}

// LacksBaseBackup reports whether a database has imported data that its archive cannot restore yet. obstacle is set if
// waiting will not help.
func (v *View) LacksBaseBackup(r *api.VolumeRecord) (lacks bool, obstacle string) {
	last, a := r.Restore, cmp.Or(r.Archive, &api.Archive{})
	switch {
	case last == nil || last.Import == nil || last.Into.Number != r.Current.Number:
		return false, ""
	case !v.wantsArchive(r) || a.Unsupported != "" || len(a.Windows) > 0 && !a.Outdated:
		return false, ""
	case v.Unwanted(r):
		return true, "the database is stopped"
	case a.BaseFailed != nil:
		return true, a.BaseFailed.Message
	case a.Stalled != nil:
		return true, a.Stalled.Message
	}
	return true, ""
}

func (v *View) wantsArchive(r *api.VolumeRecord) bool {
	spec, ok := v.SpecFor(r.Key())
	return ok && spec.HistoryDays() > 0
}

// noteMissingBaseBackup adds a warning to the result of an import that ends before its base backup exists.
func (c *change) noteMissingBaseBackup(r *api.VolumeRecord) {
	lacks, obstacle := c.LacksBaseBackup(r)
	if !lacks {
		return
	}
	if r.Restore.Message != "" {
		r.Restore.Message += "; "
	}
	r.Restore.Message += fmt.Sprintf("the imported data has no base backup yet: %s; see: slipway resources info %s -a %s",
		cmp.Or(obstacle, "it is still being made"), r.Name(), r.App)
}
