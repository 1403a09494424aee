package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"slipway/api"
	"slipway/server/steps/backups"
	"slipway/server/term"
)

const (
	// choresEvery is how often an archive is tidied and its summary recorded.
	choresEvery = 15 * time.Minute
	// proofDelay keeps the proof of a first base backup from taking the room that the rest of a new app needs.
	proofDelay = 10 * time.Minute
	// againAfter is the wait after a proof without a result and after a damaged base backup, and the longest one after a
	// base backup that has failed.
	againAfter = time.Hour
	// taskMax limits a base backup and a proof.
	taskMax = 12 * time.Hour
)

type baseAnswer struct {
	base api.BaseBackup
	err  error
}

// chores is what runChores remembers.
type chores struct {
	*keeper
	// While the stream is that of the last base backup, none is made before baseAfter. None is proved before proofAfter.
	last                  feed
	baseAfter, proofAfter time.Time
	// wasUrgent means that the last base backup followed a divergence. The first in a row does not wait for baseAfter.
	wasUrgent bool
	// made is when this leader last made a base backup, by its own clock.
	made time.Time
	// off is since when this leader has seen the archive turned off.
	off time.Time
	// suspect is a base backup from which the latest moment could not be restored.
	suspect api.BackupID
	// flavour is that of the feed flavoured; "" if it is not known.
	flavour   string
	flavoured feed
}

// runChores makes and proves base backups, and removes what has expired, until ctx ends.
func (k *keeper) runChores(ctx context.Context) {
	defer close(k.ended)
	c := &chores{keeper: k}
	timer := time.NewTimer(choresEvery)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case answer := <-k.asked:
			b, err := c.onRequest(ctx)
			answer <- baseAnswer{b, err}
		case <-k.wakeChores:
		case <-timer.C:
		}
		wait, err := c.work(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, errStreamEnded) {
			k.log.Warn("archive not kept up", "err", err)
		}
		k.note(ctx, "")
		timer.Reset(wait)
	}
}

// work does what is due, and returns how long to wait.
func (c *chores) work(ctx context.Context) (time.Duration, error) {
	w, s := c.wanted(), c.live()
	if !w.deployed { // like its data, its archive stays until somebody deletes the resource
		c.off = time.Time{}
		return choresEvery, nil
	}
	c.catchUp(ctx, c.id)
	untidy := c.tidy(ctx, w.days) // first, because it makes room
	if s == nil || w.days == 0 {
		return choresEvery, untidy
	}
	all, err := c.archive.read(ctx)
	if err != nil {
		return retryMax, err
	}
	in := c.situation(ctx, s, w)
	base, proof := all.baseDue(in), later(all.proofDue(in), c.proofAfter)
	last, found := all.lastReach(in.history)
	urgent := found && last.divergence() != nil
	if c.last == s && (!urgent || c.wasUrgent) {
		base = later(base, c.baseAfter)
	}
	provable := found && !proof.After(in.now)
	switch {
	case provable && last.base.verdict == untried: // first, or a busy database might never have a proved one
		err = c.prove(ctx, last)
	case !base.After(in.now):
		c.wasUrgent = urgent
		_, err = c.createBase(ctx, s)
	case provable:
		err = c.proveAgain(ctx, last)
	default:
		return min(base.Sub(in.now), proof.Sub(in.now), choresEvery), untidy
	}
	return time.Second, cmp.Or(err, untidy)
}

// situation collects what the schedule depends on.
func (c *chores) situation(ctx context.Context, s feed, w wish) situation {
	if c.flavoured != s || c.flavour == "" {
		ctx, cancel := context.WithTimeout(ctx, queryMax)
		defer cancel()
		c.flavoured = s
		c.flavour, _ = s.flavour(ctx) // the next round asks again
	}
	in := situation{
		history: s.about().history, now: c.cfg.Now(), made: c.made, days: w.days, flavour: c.flavour, suspect: c.suspect,
		nextTurn: func(after time.Time) time.Time { return backups.NextTurn(c.key, w.schedule, after) },
	}
	in.migrating = w.migrating
	in.room, _ = c.archive.room() // the feed reports a lack of room
	c.with(func() { in.failed = c.said.BaseFailed != nil })
	return in
}

// lastReach returns the newest base backup of a history that leads to the end of its WAL.
func (c catalog) lastReach(history string) (last reach, found bool) {
	h := c.history(history)
	if h == nil {
		return last, false
	}
	all, wal := catalog{h}.reaches(), runs(h.pieces, h.path)
	if len(all) == 0 || all[len(all)-1].run.end != wal[len(wal)-1].end {
		return last, false
	}
	return all[len(all)-1], true
}

// inTurn runs a task when a turn is free, for at most taskMax.
func inTurn(ctx context.Context, turns term.Turns, task func(context.Context) error) error {
	return turns.Take(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, taskMax)
		defer cancel()
		return task(ctx)
	})
}

// createBase makes a base backup. It ends with the stream, and that does not count as its failure.
func (c *chores) createBase(ctx context.Context, s feed) (b *base, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-s.about().done:
			cancel()
		case <-ctx.Done():
		}
	}()
	err = inTurn(ctx, c.copying, func(ctx context.Context) (err error) {
		b, err = s.createBase(ctx, api.NewIDs(c.cfg.Rand()).Backup(), c.wanted().days)
		return err
	})
	if err != nil && (ctx.Err() != nil || errors.Is(err, errStreamEnded)) {
		return nil, errStreamEnded
	}
	now := c.cfg.Now()
	if err == nil {
		c.made, c.proofAfter = now, time.Time{}
	}
	c.last, c.baseAfter = s, now.Add(time.Minute)
	c.with(func() {
		c.said.BaseFailed = setback(c.said.BaseFailed, now, err)
		if err != nil {
			c.baseAfter = now.Add(min(max(now.Sub(c.said.BaseFailed.Since), 10*time.Second), againAfter))
		}
	})
	return b, err
}

// try restores a base backup and its log up to a position in a separate process. began is false if it got no process.
func (c *chores) try(ctx context.Context, r reach, end lsn) (result verdict, began bool, why error) {
	disk := r.point(r.base.ended, end).Disk
	why = inTurn(ctx, c.proving, func(ctx context.Context) error {
		return c.cfg.Trial(ctx, c.key, r.base.id, disk, func(ctx context.Context, p *api.Process) error {
			into, err := c.open(p)
			if err == nil {
				began = true
				result, err = c.archive.prove(ctx, r, end, into)
			}
			return err
		})
	})
	if result == proved && why != nil { // a restore also needs the process to shut down
		result = untried
	}
	return result, began, why
}

// prove restores the latest moment from a base backup, and records the verdict. The error is about that record.
func (c *chores) prove(ctx context.Context, r reach) error {
	result, _, why := c.try(ctx, r, r.run.end)
	if result == damaged && r.run.end > r.base.end {
		return c.findDamage(ctx, r, why)
	}
	return c.record(ctx, r, result, why)
}

// proveAgain is prove for a base backup that has been proved. If it fails, a new base backup is due.
func (c *chores) proveAgain(ctx context.Context, r reach) error {
	result, began, why := c.try(ctx, r, r.run.end)
	now := c.cfg.Now()
	c.proofAfter = now.Add(againAfter)
	switch {
	case result == proved:
		return c.archive.put(ctx, r.history.id, r.base.name(fmt.Sprintf(baseReplayed, now.UnixMilli())), nil)
	case !began, ctx.Err() != nil, api.CodeOf(why) == api.CodeUnavailable:
		return why
	case result == damaged:
		return c.findDamage(ctx, r, why)
	}
	c.suspect = r.base.id
	return why
}

// findDamage follows a failed restore of the latest moment. The base backup is damaged only if it also fails without
// the later log, because the earlier part of its window may still work. It does not become proved by that attempt.
func (c *chores) findDamage(ctx context.Context, r reach, failure error) error {
	c.suspect = r.base.id
	failure = fmt.Errorf("a test restore of the latest moment failed, so the rack makes a new base backup: %w", failure)
	c.note(ctx, setback(nil, time.Time{}, failure).Message)
	result, _, why := c.try(ctx, r, r.base.end)
	switch {
	case result == damaged, result == flawed:
		return c.record(ctx, r, result, why)
	case r.base.verdict == untried:
		return c.record(ctx, r, untried, failure)
	}
	return nil
}

// record stores the verdict of a proof.
func (c *chores) record(ctx context.Context, r reach, result verdict, why error) error {
	r.base.verdict, c.proofAfter = result, time.Time{}
	said := r.base.public()
	if why != nil {
		said.Message = setback(nil, time.Time{}, why).Message
	}
	c.with(func() { c.said.Base = said })
	var err error
	if result != untried {
		err = c.archive.put(ctx, r.history.id, r.base.name(string(result)), nil)
	}
	if result == untried || err != nil {
		c.proofAfter = c.cfg.Now().Add(againAfter)
	}
	return err
}

// onRequest makes a base backup and proves it at once.
func (c *chores) onRequest(ctx context.Context) (said api.BaseBackup, err error) {
	defer c.note(ctx, "")
	for waited := time.Duration(0); c.live() == nil && waited < catchUpMax; waited += passEvery {
		term.Sleep(ctx, passEvery) // the database may have just started
	}
	s := c.live()
	if s == nil {
		return said, errNoStream
	}
	b, err := c.createBase(ctx, s)
	if err != nil {
		return said, err
	}
	c.note(ctx, "")
	all, err := c.archive.read(ctx)
	if err != nil {
		return said, err
	}
	last, found := all.lastReach(s.about().history)
	if !found || last.base.id != b.id {
		return said, api.Errorf(api.CodeInternal, "the vault does not have base backup %s with its WAL", b.id)
	}
	err = c.prove(ctx, last)
	c.with(func() { said = *c.said.Base })
	return said, err
}

// tidy joins small pieces, and removes the files that no restore needs.
func (c *chores) tidy(ctx context.Context, days int) (failed error) {
	if days > 0 {
		c.off = time.Time{}
	} else if c.off = cmp.Or(c.off, c.cfg.Now()); c.cfg.Now().Sub(c.off) < loweredAfter {
		return nil // all of it may have expired already, if the database was down
	}
	files, err := c.archive.vault.List(ctx, c.archive.folder)
	if err != nil {
		return err
	}
	all := parseCatalog(c.archive.folder, files) // the names of evicted files expire like the others
	for _, h := range all {
		for _, list := range h.joinable() {
			failed = cmp.Or(failed, c.joining.Take(ctx, func() error { return c.archive.join(ctx, h.id, list) }))
		}
	}
	if c.isRead(c.id) {
		return failed
	}
	return cmp.Or(c.archive.remove(ctx, all.expired(days, c.cfg.Now())), failed)
}
