package wal

import (
	"cmp"
	"context"
	"errors"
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
	// made is when this leader last made a base backup, by its own clock.
	made time.Time
	// off is since when this leader has seen the archive turned off.
	off time.Time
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
	last, found := all.lastReach(s.about().history)
	now := c.cfg.Now()
	ended := func(b *base) time.Time { return c.endedAt(b, now) }
	nextTurn := func(after time.Time) time.Time { return backups.NextTurn(c.key, w.schedule, after) }
	due := all.baseDue(s.about().history, ended, nextTurn)
	if c.last == s {
		due = later(due, c.baseAfter)
	}
	if !due.After(now) {
		_, err := c.createBase(ctx, s)
		return time.Second, cmp.Or(err, untidy)
	}
	if found && last.base.verdict == untried {
		proof := later(c.proofAfter, ended(last.base).Add(proofDelay))
		if !proof.After(now) {
			return time.Second, cmp.Or(c.prove(ctx, last), untidy)
		}
		return min(due.Sub(now), proof.Sub(now), choresEvery), untidy
	}
	return min(due.Sub(now), choresEvery), untidy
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

// baseDue returns when a history needs its next base backup; zero for at once. So that a restore does not take too
// long, that is also when the WAL since the last one is much larger than the database.
func (c catalog) baseDue(history string, ended func(*base) time.Time, nextTurn func(time.Time) time.Time) time.Time {
	last, found := c.lastReach(history)
	if !found || ended(last.base).IsZero() || api.Bytes(last.run.end-last.base.end) > max(4*last.base.size, 2*api.GiB) {
		return time.Time{}
	}
	if newest := last.history.bases[len(last.history.bases)-1]; newest != last.base {
		return ended(newest).Add(againAfter)
	}
	return nextTurn(ended(last.base))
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
		c.made = now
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

// prove proves a base backup, and records the verdict. The error is about that record.
func (c *chores) prove(ctx context.Context, r reach) error {
	result, disk := untried, r.point(r.base.ended, r.base.end).Disk
	why := inTurn(ctx, c.proving, func(ctx context.Context) error {
		return c.cfg.Trial(ctx, c.key, r.base.id, disk, func(ctx context.Context, p *api.Process) error {
			into, err := c.open(p)
			if err == nil {
				result, err = c.archive.prove(ctx, r, into)
			}
			return err
		})
	})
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
	all, err := c.archive.read(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	for _, h := range all {
		for _, list := range h.joinable() {
			failed = cmp.Or(failed, c.archive.join(ctx, h.id, list))
		}
	}
	if c.isRead(c.id) {
		return failed
	}
	return cmp.Or(c.archive.remove(ctx, all.expired(days, c.cfg.Now())), failed)
}
