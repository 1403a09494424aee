package state

import (
	"fmt"
	"slices"

	"slipway/api"
)

// A restore of a database waits until the dump of the data that it replaces is stored, but not for the proof of that
// dump, which takes as long as the restore itself. The proof follows the switch. Until it has succeeded, the replaced
// generation does not expire.

// ProofMayFollow reports whether a restore is waiting for a dump, and may go on before that has been proved.
func (v *View) ProofMayFollow(b *api.Backup) bool {
	return !v.older().restoresAwaitProofs() && slices.ContainsFunc(v.RecordedVolumes(b.Service()),
		func(r *api.VolumeRecord) bool { return r.Restoring() && precedesRestore(b, r) })
}

// precedesRestore reports whether a backup is the one that the last restore of a record has made first.
func precedesRestore(b *api.Backup, r *api.VolumeRecord) bool {
	if r.Restore == nil || r.Restore.Course == nil || r.Restore.Kind() != api.OpRestore {
		return false
	}
	before := r.Restore.Course.Before
	return b.ID == before || b.Set != nil && b.Set.ID == before
}

// ProofBlocker returns the operation that the proof of a backup gives way to; nil for none. Both would need the same
// CPU time and room for a second database. A restore that only waits for the users of the data needs neither.
func (v *View) ProofBlocker(b *api.Backup) *api.Blocker {
	for _, r := range v.RecordedVolumes(b.Service()) {
		if id, _ := Unsettled(r); r.Restore == nil || !r.Restoring() && id != RestoreID(r) {
			continue
		}
		if r.Restoring() && r.Restore.Filled {
			if waits := v.NoSwitch(r); waits != nil && waits.Kind != "" {
				continue
			}
		}
		return &api.Blocker{Kind: r.Restore.Kind(), ID: RestoreID(r),
			Text: fmt.Sprintf("the %s of %s goes first", restoreWord(r), r.Name())}
	}
	return nil
}

// BackupsUnfinished returns BackupsRunning, and the backups of an app that await their proof.
func (v *View) BackupsUnfinished(app api.AppName) []api.BackupID {
	all := v.BackupsRunning(app)
	for b := range v.BackupsOpen() {
		if b.App == app && b.AwaitsProof() {
			all = append(all, b.ID)
		}
	}
	return all
}

// keepUntilProved marks the generation that a restore is about to replace, if its dump has not passed its test.
func (c *change) keepUntilProved(r *api.VolumeRecord) {
	if c.older().restoresAwaitProofs() {
		return
	}
	for _, b := range c.Backups(r.App, r.Service) {
		if precedesRestore(b, r) && b.Digest != "" && b.Status != api.BackupProved {
			r.Current.Unproved = b.ID
		}
	}
}

// releaseProved lets the generation expire whose data is in a backup that has now passed its test.
func (c *change) releaseProved(b *api.Backup) {
	for _, known := range c.RecordedVolumes(b.Service()) {
		if i := slices.IndexFunc(known.Older, func(g api.Generation) bool { return g.Unproved == b.ID }); i >= 0 {
			r, _ := c.volume(known.App, known.ID) // it exists
			r.Older[i].Unproved = ""
			c.saveVolume(r)
		}
	}
}
