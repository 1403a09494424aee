package volumes

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

const (
	tidyEvery = time.Hour
	// unusedFor is how long a leader must have seen that no backup needs a file before it removes it. A rack may be
	// restored to the state of some minutes ago, and then needs the backups that it had at that time.
	unusedFor = 6 * time.Hour
)

// tidy keeps the vault and the state in step, until ctx ends.
func (r *runner) tidy(ctx context.Context) {
	unused := map[string]time.Time{} // since when
	for {
		names, err := r.stored(ctx)
		if err == nil {
			err = r.adopt(ctx, names)
		}
		select {
		case <-r.adopted:
		default:
			close(r.adopted)
		}
		if err == nil {
			unused, err = r.sweep(ctx, names, unused)
		}
		if err != nil && ctx.Err() == nil {
			r.Log.Warn("backups of volumes not tidied", "err", err)
		}
		if !term.Sleep(ctx, tidyEvery) {
			return
		}
	}
}

// stored returns the names of the files on each shelf.
func (r *runner) stored(ctx context.Context) (map[api.VolumeID][]string, error) {
	files, err := r.Vault.List(ctx, folder)
	names := map[api.VolumeID][]string{}
	for _, f := range files {
		names[shelfOf(f.Name)] = append(names[shelfOf(f.Name)], f.Name)
	}
	return names, err
}

// shelfOf returns the volume that a file of the vault belongs to.
func shelfOf(name string) api.VolumeID {
	id, _, _ := strings.Cut(strings.TrimPrefix(name, folder+"/"), "/")
	return api.VolumeID(id)
}

// adopt gives the records the backups that were made after the state that the rack was restored to.
func (r *runner) adopt(ctx context.Context, names map[api.VolumeID][]string) (err error) {
	for record := range r.Store.View().AllVolumes() {
		s := r.shelf(record.ID)
		var newer []api.VolumeBackup
		for _, name := range names[record.ID] {
			id := api.BackupID(path.Base(name))
			if name != s.description(id) || record.Backup(id) != nil {
				continue
			}
			if d, err := s.read(ctx, id); err == nil && d.Backup.Created.After(record.BackedUp) { // else it is of no use
				newer = append(newer, d.Backup)
			}
		}
		slices.SortFunc(newer, func(a, b api.VolumeBackup) int { return a.Created.Compare(b.Created) })
		for _, b := range newer {
			refusal := term.Try(ctx, r.Store, r.Now, state.EndVolumeBackup{App: record.App, Volume: record.ID, Backup: b})
			if api.CodeOf(refusal) != api.CodeConflict { // another one has begun
				err = cmp.Or(err, refusal)
			}
		}
	}
	return err
}

// sweep removes the files that no backup has needed for a while. It gets and returns since when they are unused. names
// must be older than the state, so that a backup whose files they have is in it.
func (r *runner) sweep(
	ctx context.Context, names map[api.VolumeID][]string, before map[string]time.Time,
) (unused map[string]time.Time, failed error) {
	v, now := r.Store.View(), r.Now()
	records := recordsByID(v)
	unused = map[string]time.Time{}
	var due []string
	for id, all := range names {
		if known := records[id]; known != nil && known.BackingUp() != nil && known.BackingUp().Interim {
			v = r.afterBackup(ctx, known)
			records = recordsByID(v)
		}
		record := cmp.Or(records[id], &api.VolumeRecord{ID: id})
		needed, err := r.shelf(id).needed(ctx, record)
		failed = errors.Join(failed, err)
		if err != nil || record.BackingUp() != nil || isRead(v, id) {
			keepTimes(unused, before, all)
			continue
		}
		for _, name := range all {
			if needed[name] {
				continue
			}
			if unused[name] = cmp.Or(before[name], now); now.Sub(unused[name]) >= unusedFor {
				due = append(due, name)
			}
		}
	}
	if len(due) > 0 {
		failed = errors.Join(failed, r.Vault.Remove(ctx, due...))
	}
	return unused, failed
}

// afterBackup waits a while for the end of a record's backup, and returns the state of that time. On a frequent
// schedule, every sweep might otherwise meet a backup, and skip the record for ever.
func (r *runner) afterBackup(ctx context.Context, record *api.VolumeRecord) *state.View {
	term.AwaitFor(ctx, r.Store, tidyEvery/4, func(v *state.View) bool {
		now, ok := v.Volume(record.App, record.ID)
		return !ok || now.BackingUp() == nil
	})
	return r.Store.View()
}

// recordsByID returns the records of all volumes, including those of deleted apps.
func recordsByID(v *state.View) map[api.VolumeID]*api.VolumeRecord {
	records := map[api.VolumeID]*api.VolumeRecord{}
	for record := range v.AllVolumes() {
		records[record.ID] = record
	}
	for d := range v.DeletedApps() {
		for _, record := range d.Volumes {
			records[record.ID] = record
		}
	}
	return records
}

// keepTimes copies since when some files are unused.
func keepTimes(to, from map[string]time.Time, names []string) {
	for _, name := range names {
		if since, ok := from[name]; ok {
			to[name] = since
		}
	}
}

// isRead reports whether a backup on a shelf is being restored.
func isRead(v *state.View, id api.VolumeID) bool {
	for record := range v.BusyVolumes() {
		if record.RestoringFiles() && record.Restore.Files.Volume == id {
			return true
		}
	}
	return false
}

// needed returns the files of the backups that can be restored. If one cannot be read, nobody knows which these are.
func (s shelf) needed(ctx context.Context, record *api.VolumeRecord) (map[string]bool, error) {
	names := map[string]bool{}
	for _, b := range record.Backups {
		if !b.Status.Kept() {
			continue
		}
		d, err := s.read(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		names[s.description(b.ID)], names[s.list(d)] = true, true
		for _, id := range d.Packs {
			names[s.pack(id)] = true
		}
	}
	return names, nil
}
