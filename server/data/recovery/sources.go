package recovery

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/raftstore/state"
	"slipway/server/panics"
)

// source is something that the data of a record can be restored from.
type source struct {
	from    string
	through time.Time
	// stored is when it was complete; zero if the bucket does not have it. If it is inVault, it may still be on its way.
	stored  time.Time
	inVault bool
	// short says why it ends before a time at which the data are known to have been in use; "" if it does not.
	short string
	// begin returns the command that restores it. suffix is as in state.GiveUpVolume.
	begin func(suffix string) state.Command
}

// backupsOf returns the backups of a record, the newest first.
func backupsOf(v *state.View, r *api.VolumeRecord) (all []source) {
	if r.Resource == "" {
		return fileBackupsOf(r)
	}
	for _, b := range v.Backups(r.App, r.Service) {
		if !b.Status.Kept() || b.Before != "" || b.Point != nil { // what a restore has replaced is not wanted
			continue
		}
		s := source{from: "backup " + string(b.ID), through: b.Created, begin: func(suffix string) state.Command {
			return state.BeginRestore{Key: r.Key(), Backup: b.ID, Suffix: suffix}
		}}
		if b.Misdated && len(all) > 0 { // it must not be preferred for its date
			s.through = all[len(all)-1].through
		}
		if b.Elsewhere != "" && b.Elsewhere == v.Recovery().Life.Bucket {
			s.stored = b.Ended
		}
		all = append(all, s)
	}
	return all
}

// fileBackupsOf is backupsOf for the volumes of a service. The first one gives way to a newer one in the vault.
func fileBackupsOf(r *api.VolumeRecord) (all []source) {
	left := *r
	for b := left.NewestBackup(); b != nil; b = left.NewestBackup() {
		named := b.ID
		if len(all) == 0 {
			named = ""
		}
		all = append(all, source{from: "backup " + string(b.ID), through: b.Created, stored: b.Ended, inVault: true,
			begin: func(suffix string) state.Command {
				return state.BeginFileRestore{App: r.App, From: r.App, Volume: r.ID, Backup: named, Suffix: suffix}
			}})
		left.Backups = slices.DeleteFunc(slices.Clone(left.Backups), func(o api.VolumeBackup) bool { return o.ID == b.ID })
	}
	return all
}

// fromArchive names the base backups and the WAL of a database as a source.
const fromArchive = "its archive"

// Archives reads the base backups and the logs of databases.
type Archives interface {
	Describe(ctx context.Context, r *api.VolumeRecord) (api.Archive, error)
	Find(ctx context.Context, r *api.VolumeRecord, m api.When) (api.Point, error)
}

// mayHaveArchive does not ask the record: the vault may know more than the state.
func mayHaveArchive(r *api.VolumeRecord) bool { return engines.Of(r.Resource).Archive.Can() }

// sourcesOf returns all that a record can be restored from, the best first.
func (k *Keeper) sourcesOf(ctx context.Context, v *state.View, r *api.VolumeRecord) ([]source, error) {
	if !mayHaveArchive(r) {
		return backupsOf(v, r), nil
	}
	a, err := k.cfg.Archives.Describe(ctx, r)
	if err != nil {
		return nil, err
	}
	all := backupsBeside(v, r, &a)
	p, err := k.cfg.Archives.Find(ctx, r, api.When{})
	if api.CodeOf(err) == api.CodeNotFound {
		return all, nil
	}
	if lag := v.Settings().BucketLag; lag > 0 && !a.Outdated && a.Through.Sub(p.At) <= lag+time.Minute {
		p.Short = "" // the servers knew of later commits that were not due in the bucket yet
	}
	place := slices.IndexFunc(all, func(s source) bool { return !s.through.After(p.At) })
	if place < 0 || a.Outdated { // however late it ends, it has the data that a user has replaced
		place = len(all)
	}
	return slices.Insert(all, place, source{from: fromArchive, through: p.At, short: p.Short,
		begin: func(suffix string) state.Command {
			return state.BeginRestore{Key: r.Key(), Backup: p.Base, Point: &p, Suffix: suffix}
		}}), err
}

// backupsBeside is backupsOf with what an archive, which may be nil, knows of later times. A backup that has replaced
// the data is as good as one of that time.
func backupsBeside(v *state.View, r *api.VolumeRecord, a *api.Archive) []source {
	all := backupsOf(v, r)
	if a == nil {
		return all
	}
	trueAt := func(s source) time.Time {
		if s.from == "backup "+string(r.Current.Backup) && a.Replaced.After(s.through) {
			return a.Replaced
		}
		return s.through
	}
	slices.SortStableFunc(all, func(s, t source) int { return trueAt(t).Compare(trueAt(s)) })
	for i, s := range all {
		switch at := trueAt(s); {
		case a.Replaced.After(at):
			all[i].short = "its data was replaced at " + stamp(a.Replaced) + ", and this backup is from before that"
		case a.Through.After(at):
			all[i].short = "it ran until " + stamp(a.Through) + " or later, but its archive could not restore that"
		}
	}
	return all
}

// Recoverables says what a bucket with a status has of each database and volume. Of archives, it knows what the state
// does, which is up to a quarter of an hour old.
func Recoverables(v *state.View, status api.BucketStatus) (all []api.Recoverable) {
	for _, r := range v.VolumesInUse() {
		all = append(all, recoverable(v, r, r.Archive, status))
	}
	return all
}

// recoverable is Recoverables for one record with its archive, which may be nil.
func recoverable(v *state.View, r *api.VolumeRecord, a *api.Archive, status api.BucketStatus) api.Recoverable {
	one := api.Recoverable{App: r.App, Name: r.Name(), Volume: r.ID}
	sources := backupsBeside(v, r, a)
	known := func(s source) bool {
		arrived := !s.inVault || s.stored.Before(cmp.Or(status.Behind, status.At))
		return arrived && !s.stored.IsZero() && s.stored.Before(status.State)
	}
	if i := slices.IndexFunc(sources, known); i >= 0 {
		one.From, one.Through = sources[i].from, sources[i].through
	}
	if a != nil && len(a.InBucket) > 0 && r.Current.Created.Before(status.State) && (!a.Outdated || one.From == "") {
		if to := a.InBucket[len(a.InBucket)-1].To; to.After(one.Through) {
			one.From, one.Through = fromArchive, to
		}
	}
	return one
}

// freshen replaces what Recoverables has said about archives with what is true now, if that takes little time.
func (k *Keeper) freshen(ctx context.Context, v *state.View, all []api.Recoverable, status api.BucketStatus) {
	const timeMax, togetherMax = 10 * time.Second, 8
	ctx, cancel := context.WithTimeout(ctx, timeMax)
	defer cancel()
	var asked errgroup.Group
	asked.SetLimit(togetherMax)
	for i, one := range all {
		if r, ok := v.Volume(one.App, one.Volume); ok && mayHaveArchive(r) && ctx.Err() == nil {
			asked.Go(func() error {
				defer panics.Recover(ctx)
				a, err := k.cfg.Archives.Describe(ctx, r)
				if err == nil {
					all[i] = recoverable(v, r, &a, status)
				}
				return err
			})
		}
	}
	if err := asked.Wait(); err != nil {
		k.cfg.Log.Debug("archive not described", "err", err)
	}
}
