package wal

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
	"slipway/server/term"
)

// wish is what the state asks of the archive of a database.
type wish struct {
	deployed bool // the manifest has the database
	days     int
	schedule string
	primary  api.ProcessID
	marking  api.DeploymentID // waits for a restore point
	// migrating means that a deployment runs its before-promote hooks.
	migrating bool
	lag       time.Duration // the rack's bucket_lag
}

// signal wakes a loop.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// wait waits for the signal, at most for a time.
func (s signal) wait(ctx context.Context, limit time.Duration) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-s:
	case <-timer.C:
	}
}

// keeper keeps the archive of one database. It has four loops: follow, runChores, runMarks and runBatches.
type keeper struct {
	*Runner
	id      api.VolumeID
	key     api.ServiceKey
	archive archive
	log     *slog.Logger

	wakeFollow, wakeChores, wakeMarks, wakeBatches signal
	// asked takes requests for a base backup, until ended is closed.
	asked  chan chan<- baseAnswer
	ended  chan struct{}
	noting sync.Mutex // so that no summary replaces a newer one

	mu     sync.Mutex
	wish   wish
	stream feed // nil unless one follows the database
	// connected is the process that follow works with, and disconnect ends that.
	connected  api.ProcessID
	disconnect func()
	// said has what the vault does not say: Held, Stalled, BaseFailed, Unsupported, and the Message of Base.
	said api.Archive
	// unseen is how much log was stored since that last woke the chores.
	unseen lsn
}

func newKeeper(r *Runner, record *api.VolumeRecord) *keeper {
	k := &keeper{
		Runner: r, id: record.ID, key: record.Key(), archive: archiveOf(r.cfg.Vault, record.ID),
		log:        r.cfg.Log.With("app", record.App, "resource", record.Name()),
		wakeFollow: make(signal, 1), wakeChores: make(signal, 1), wakeMarks: make(signal, 1),
		wakeBatches: make(signal, 1), asked: make(chan chan<- baseAnswer), ended: make(chan struct{}),
	}
	if record.Archive != nil {
		k.said = *record.Archive
	}
	k.archive.logged = k.logged
	k.archive.delay = k.delay
	k.archive.diverged = k.wakeChores
	return k
}

// logged wakes the chores during a burst of writes, which may call for a base backup before their next round.
func (k *keeper) logged(size lsn) {
	const wakeEvery = 256 << 20
	k.with(func() {
		if k.unseen += size; k.unseen >= wakeEvery {
			k.unseen = 0
			k.wakeChores.send()
		}
	})
}

func wishOf(v *state.View, record *api.VolumeRecord) (w wish) {
	w.lag = v.Settings().BucketLag
	a, ok := v.App(record.App)
	if !ok {
		return w
	}
	if spec, ok := v.Spec(v.TargetRelease(a), record.Service); ok {
		w.deployed, w.days, w.schedule = true, spec.HistoryDays(), spec.BackupSchedule
	}
	if p := v.Primary(record.Key()); p != nil {
		w.primary = p.ID
	}
	d, ok := v.Deployment(a.Deployment)
	w.migrating = ok && d.Status == api.DeployRunning && !d.Marking.IsZero() && !d.Hooked
	if w.migrating && slices.ContainsFunc(v.Unmarked(d), func(r *api.VolumeRecord) bool { return r.ID == record.ID }) {
		w.marking = d.ID
	}
	return w
}

// see takes in the state. A database that shuts down keeps its connection, because it still sends its last WAL.
func (k *keeper) see(v *state.View, record *api.VolumeRecord) {
	w := wishOf(v, record)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.connected != "" {
		p, ok := v.Process(k.connected)
		if !ok || !p.Live() || w.primary != "" && w.primary != p.ID || w.deployed && w.days == 0 {
			k.disconnect()
		}
	}
	if w.primary != k.wish.primary || w.days != k.wish.days {
		k.wakeFollow.send()
	}
	if w.days != k.wish.days || w.schedule != k.wish.schedule || k.wish.migrating && !w.migrating {
		k.wakeChores.send()
	}
	if w.marking != k.wish.marking {
		k.wakeMarks.send()
	}
	if w.lag != k.wish.lag {
		k.wakeBatches.send()
	}
	k.wish = w
}

// with changes or reads what the mutex guards.
func (k *keeper) with(use func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	use()
}

func (k *keeper) wanted() (w wish) {
	k.with(func() { w = k.wish })
	return w
}

func (k *keeper) live() (s feed) {
	k.with(func() { s = k.stream })
	return s
}

// complete adds to a summary what the vault does not say.
func (k *keeper) complete(a *api.Archive) {
	k.mu.Lock()
	defer k.mu.Unlock()
	a.Held, a.Stalled, a.BaseFailed, a.Unsupported = k.said.Held, k.said.Stalled, k.said.BaseFailed, k.said.Unsupported
	if a.Base != nil && k.said.Base != nil && k.said.Base.ID == a.Base.ID && a.Base.Status != api.BackupProved {
		a.Base.Message = k.said.Base.Message
	}
}

// summary returns what follows from the files of an archive and from its last summary, which may be nil.
func (a archive) summary(files []vault.File, old *api.Archive, now time.Time) api.Archive {
	old = cmp.Or(old, &api.Archive{})
	files = slices.DeleteFunc(slices.Clone(files), func(f vault.File) bool { return f.Lost })
	s, untrimmed := summarise(a.folder, files), parseCatalog(a.folder, files)
	s.Marks, s.Replaced, s.Through = old.Marks, old.Replaced, later(s.Through, old.Through)
	s.Outdated = untrimmed.outdated(old.Replaced)
	if !slices.Equal(s.Windows, untrimmed.windows()) {
		s.Shortened = old.Shortened
		if s.Shortened.IsZero() {
			s.Shortened = now.UTC()
		}
	}
	return s
}

// note records the summary of the archive in the state, if it has changed. gap is that of state.NoteArchive.
func (k *keeper) note(ctx context.Context, gap string) {
	k.noting.Lock()
	defer k.noting.Unlock()
	record, ok := k.cfg.Store.View().Volume(k.key.App, k.id)
	if !ok {
		return
	}
	old := api.Archive{}
	if record.Archive != nil {
		old = *record.Archive
	}
	a := old
	files, err := k.archive.vault.List(ctx, k.archive.folder)
	if err == nil {
		a = k.archive.summary(files, &old, k.cfg.Now())
	} else if a.Base != nil {
		a.Base = new(*a.Base)
	}
	k.complete(&a)
	if gap != "" || !reflect.DeepEqual(a, old) {
		a.Marks = nil
		cmd := state.NoteArchive{App: k.key.App, Volume: k.id, Archive: a, Gap: gap}
		err = errors.Join(err, term.Try(ctx, k.cfg.Store, k.cfg.Now, cmd))
	}
	if err != nil && ctx.Err() == nil {
		k.log.Warn("archive not recorded", "err", err)
	}
}

// setback returns a setback with the message of an error, which continues an earlier one; nil for no error.
func setback(old *api.Setback, since time.Time, err error) *api.Setback {
	const messageMax = 600
	if err == nil {
		return nil
	}
	if old != nil {
		since = old.Since
	}
	text := strings.Join(strings.Fields(err.Error()), " ")
	return &api.Setback{Since: since.UTC(), Message: strings.ToValidUTF8(text[:min(len(text), messageMax)], "")}
}
