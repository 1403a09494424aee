package wal

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

const (
	// After a failure, the next attempt waits half as long as they have failed, within these limits.
	retryMin = 500 * time.Millisecond
	retryMax = time.Minute
	// stalledAfter is how long attempts may fail before the state records it. Each restart makes one fail.
	stalledAfter = 20 * time.Second
)

// follower is what follow remembers between its attempts.
type follower struct {
	*keeper
	// settled is a process for which there is nothing to do, as long as the option history stays on, or off.
	settled   api.ProcessID
	settledOn bool
	// broken is a process that cannot continue the newest history.
	broken api.ProcessID
	// failing is since when the attempts with a process have failed.
	failing      api.ProcessID
	failingSince time.Time
}

// follow streams the WAL of whichever process is the database, until ctx ends.
func (k *keeper) follow(ctx context.Context) {
	f := &follower{keeper: k}
	for ctx.Err() == nil {
		w := k.wanted()
		p, ok := k.cfg.Store.View().Process(w.primary)
		if !ok || !w.deployed || f.settled == p.ID && f.settledOn == (w.days > 0) {
			k.wakeFollow.wait(ctx, day)
			continue
		}
		f.settled = ""
		err := f.attempt(ctx, p, w.days > 0)
		why, broken := errors.AsType[brokenError](err)
		_, unsupported := errors.AsType[unsupportedError](err)
		switch {
		case ctx.Err() != nil, errors.Is(err, errNextTimeline):
		case err == nil, unsupported:
			f.settle(ctx, p.ID, w.days > 0, err)
		case broken && f.broken != p.ID:
			f.broken = p.ID
			k.note(ctx, why.why+"; it can be restored again from the next base backup on")
		default:
			k.wakeFollow.wait(ctx, f.fail(ctx, p.ID, err))
		}
	}
}

// attempt copies the log of a process until that fails. If the archive is not on, it releases the server instead.
func (f *follower) attempt(ctx context.Context, p *api.Process, on bool) error {
	db, err := f.open(p)
	if err != nil {
		return err
	}
	if !on {
		return db.release(ctx)
	}
	v := f.cfg.Store.View()
	record, ok := v.Volume(f.key.App, f.id)
	if !ok || wishOf(v, record).primary != p.ID {
		return errStreamEnded
	}
	o := origin{now: f.cfg.Now(), anew: f.broken == p.ID}
	if record.Archive != nil {
		o.replaced = record.Archive.Replaced
	}
	session, disconnect := context.WithCancel(ctx)
	defer disconnect()
	f.with(func() { f.connected, f.disconnect = p.ID, disconnect })
	defer f.with(func() { f.connected, f.stream = "", nil })
	s, held, err := db.open(session, f.archive, o)
	if err != nil {
		f.with(func() { f.said.Held = cmp.Or(held, f.said.Held) })
		return err
	}
	f.with(func() { f.said.Held, f.said.Unsupported = held, "" })
	defer f.note(ctx, "") // where the WAL ends, in case the database does not come back
	return s.run(ctx, func(behind error) { f.report(ctx, s, behind) })
}

// open begins to copy the log of a server, until ctx ends. held is that of api.Archive.
func (t target) open(ctx context.Context, a archive, o origin) (_ feed, held api.Bytes, _ error) {
	if t.mysql != nil {
		b, err := openBinlog(ctx, a, t, o)
		return b, 0, err
	}
	s, err := openStream(ctx, a, t, o)
	if s == nil {
		return nil, 0, err
	}
	return s, s.held, err
}

// release ends the archive of a server.
func (t target) release(ctx context.Context) error {
	if t.mysql != nil {
		return t.shell(ctx, t.mysql.Tail, strings.NewReader("forget\n"), nil)
	}
	return release(ctx, t)
}

// report takes in whether a stream is up to date.
func (f *follower) report(ctx context.Context, s feed, behind error) {
	var began, changed bool
	f.with(func() {
		began, changed = f.stream != s, (f.said.Stalled == nil) != (behind == nil)
		f.stream = s
		if changed {
			f.said.Stalled = setback(nil, f.cfg.Now(), behind)
		}
	})
	if began {
		f.broken, f.failing = "", ""
		f.wakeChores.send()
		f.wakeMarks.send()
	}
	if changed {
		f.note(ctx, "")
	}
}

// settle records that a process has no archive: it is turned off, or there is a reason.
func (f *follower) settle(ctx context.Context, p api.ProcessID, on bool, reason error) {
	f.settled, f.settledOn = p, on
	f.with(func() {
		f.said.Held, f.said.Stalled, f.said.BaseFailed, f.said.Unsupported = 0, nil, nil, ""
		if reason != nil {
			f.said.Unsupported = reason.Error()
		}
	})
	f.note(ctx, "")
}

// fail records a failed attempt, and returns how long to wait before the next one.
func (f *follower) fail(ctx context.Context, p api.ProcessID, err error) time.Duration {
	now := f.cfg.Now()
	if f.failing != p {
		f.failing, f.failingSince = p, now
		f.log.Info("WAL not archived", "process", p, "err", err)
	}
	if w := f.wanted(); now.Sub(f.failingSince) >= stalledAfter && w.primary == p && w.days > 0 {
		f.with(func() { f.said.Stalled = setback(f.said.Stalled, f.failingSince, err) })
		f.note(ctx, "")
	}
	return min(max(now.Sub(f.failingSince)/2, retryMin), retryMax)
}

// runMarks writes the restore points that deployments wait for, until ctx ends.
func (k *keeper) runMarks(ctx context.Context) {
	for ctx.Err() == nil {
		again := day
		if d, ok := k.cfg.Store.View().Deployment(k.wanted().marking); ok {
			if err := k.mark(ctx, d); err != nil {
				k.log.Info("no restore point yet", "deployment", d.ID, "err", err)
				again = 2 * time.Second
			}
		}
		k.wakeMarks.wait(ctx, again)
	}
}

func (k *keeper) mark(ctx context.Context, d *api.Deployment) error {
	s := k.live()
	if s == nil {
		return errNoStream
	}
	ctx, cancel := context.WithTimeout(ctx, queryMax)
	defer cancel()
	position, at, err := s.restorePoint(ctx, "slipway before "+string(d.Release))
	if err != nil {
		return err
	}
	return term.Try(ctx, k.cfg.Store, k.cfg.Now, state.MarkArchive{App: d.App, Volume: k.id, Mark: api.Mark{
		Release: d.Release, Deployment: d.ID, At: at, Position: position,
	}})
}
