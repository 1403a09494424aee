package wal

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
)

// DiskUse returns the space that the archives take on each server, by app. Those of deleted apps have the kind deleted,
// and those that the state does not know have no app.
func (r *Runner) DiskUse(ctx context.Context) ([]api.DiskUse, error) {
	all, err := r.listAll(ctx)
	if err != nil {
		return nil, err
	}
	v := r.cfg.Store.View()
	uses := map[api.DiskUse]api.DiskUse{}
	onlyLocal := func(f vault.File) bool { return !f.InBucket }
	add := func(kind api.DiskKind, app api.AppName, id api.VolumeID, spare []stretch) {
		if size := sizeOf(all[id]); size > 0 {
			key := api.DiskUse{Kind: kind, App: app}
			sum := uses[key]
			sum.Kind, sum.App = kind, app
			sum.Size += size
			for _, s := range spare {
				sum.Reclaimable += sizeOf(s.files)
				sum.OnlyCopy = sum.OnlyCopy || slices.ContainsFunc(s.files, onlyLocal)
			}
			uses[key] = sum
		}
		delete(all, id)
	}
	claimed := r.claimed(v)
	for record := range v.AllVolumes() {
		add(api.DiskHistory, record.App, record.ID, r.spareOf(record, all[record.ID], claimed))
	}
	for d := range v.DeletedApps() {
		for _, record := range d.Volumes {
			add(api.DiskDeleted, record.App, record.ID, nil)
		}
	}
	for id := range all {
		add(api.DiskHistory, "", id, nil)
	}
	return slices.SortedFunc(maps.Values(uses), func(a, b api.DiskUse) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Kind, b.Kind))
	}), nil
}

// Trim frees about so much space on each server by giving up the oldest history of an app's databases. What the bucket
// has stays there and can still be restored. Only the leader can trim.
func (r *Runner) Trim(ctx context.Context, app api.AppName, bytes api.Bytes) (freed api.Bytes, err error) {
	all, err := r.listAll(ctx)
	if err != nil {
		return 0, err
	}
	v := r.cfg.Store.View()
	claimed := r.claimed(v)
	var spare []stretch
	for _, record := range v.Volumes(app) {
		spare = append(spare, r.spareOf(record, all[record.ID], claimed)...)
	}
	files := oldest(spare, bytes)
	if err := r.cfg.Vault.Evict(ctx, namesOf(files)...); err != nil {
		return 0, fmt.Errorf("shorten the history of %s: %w", app, err)
	}
	for _, record := range v.Volumes(app) {
		if k := r.keeper(record.ID); k != nil { // otherwise it records the new window when it starts
			k.note(ctx, "")
		}
	}
	return sizeOf(files), nil
}

// SweepNow removes the archives that are turned off, and those that the state does not know, without the usual delay.
// An admin must have agreed to that. It leaves what is being restored. Only the leader can sweep.
func (r *Runner) SweepNow(ctx context.Context) error {
	all, err := r.listAll(ctx)
	if err != nil {
		return err
	}
	v := r.cfg.Store.View()
	claimed, wanted := r.claimed(v), databases(v)
	for record := range v.AllVolumes() {
		if w := wishOf(v, record); w.deployed && w.days == 0 {
			delete(wanted, record.ID)
		}
	}
	isClaimed := func(r reach) bool { return claimed[r.base.id] }
	for id, files := range all {
		a := archiveOf(r.cfg.Vault, id)
		if wanted[id] || r.isRead(id) || slices.ContainsFunc(parseCatalog(a.folder, files).reaches(), isClaimed) {
			continue
		}
		if err := a.remove(ctx, files); err != nil {
			return err
		}
		if k := r.keeper(id); k != nil {
			k.note(ctx, "")
		}
	}
	return nil
}

// listAll returns the files of all archives.
func (r *Runner) listAll(ctx context.Context) (map[api.VolumeID][]vault.File, error) {
	files, err := r.cfg.Vault.List(ctx, root)
	if err != nil {
		return nil, fmt.Errorf("list the archives: %w", err)
	}
	all := map[api.VolumeID][]vault.File{}
	for _, f := range files {
		id := volumeOf(f)
		all[id] = append(all[id], f)
	}
	return all, nil
}

// spareOf returns the stretches of an archive that Trim may delete.
func (r *Runner) spareOf(record *api.VolumeRecord, files []vault.File, claimed map[api.BackupID]bool) []stretch {
	if r.isRead(record.ID) {
		return nil
	}
	a, known := archiveOf(r.cfg.Vault, record.ID), cmp.Or(record.Archive, &api.Archive{})
	c := parseCatalog(a.folder, readable(files))
	return c.spare(claims{bases: claimed, replaced: known.Replaced, now: r.cfg.Now()})
}

// How long a point that was handed out is kept: until the state has its restore, or until a rehearsal has a process.
const untilRecorded, untilLoaded = time.Minute, 30 * time.Minute

// lend keeps a base backup and its log from being trimmed for a while.
func (r *Runner) lend(id api.BackupID, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lent[id] = later(r.lent[id], r.cfg.Now().Add(d))
}

// claimed returns the base backups from which restores, clones and rehearsals are about to read.
func (r *Runner) claimed(v *state.View) map[api.BackupID]bool {
	all := map[api.BackupID]bool{}
	for record := range v.Restores() {
		if p := record.Restore.Point; p != nil {
			all[p.Base] = true
		}
	}
	for clone := range v.Clones() {
		if !clone.Ended.IsZero() {
			continue
		}
		for b := range v.AllBackups() {
			if b.Point != nil && b.Set != nil && b.Set.ID == clone.Backup {
				all[b.Point.Base] = true
			}
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.lent, func(_ api.BackupID, until time.Time) bool { return r.cfg.Now().After(until) })
	for id := range r.lent {
		all[id] = true
	}
	return all
}
