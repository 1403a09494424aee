package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/bucket"
	"slipway/server/blobs/vault"
	"slipway/server/term"
)

const (
	// lookEvery is how often the leader looks whether the state has changed, or the status of the bucket.
	lookEvery = 2 * time.Second
	// noteEvery is how often the status is recorded if nothing happens. A problem has to last failingMin.
	noteEvery, failingMin = 15 * time.Minute, 5 * time.Second
	// markEvery is how often a life says that it goes on. Another one is a twin if it has done so within twinMax.
	markEvery, twinMax = time.Minute, 5 * time.Minute
	// Each hour all files are looked for, and each is read once in checkHours.
	checkHours = 7 * 24
)

// session is the work of one leader in one life.
type session struct {
	*Keeper
	at     place
	life   state.Life
	mirror *vault.Mirror
	images *imageShelf
	writer string

	checking, noting sync.Mutex

	// marked means that this session has written its mark, and wiped that the mark was gone afterwards, and the bucket has
	// not been checked since. Only mark uses them.
	marked, wiped bool

	locking sync.Mutex // guards locks
	locks   *bucket.Locks

	mu     sync.Mutex
	states []stored // those in the bucket, oldest first
	sum    [32]byte // of the last one, if this session has stored it
	// saved is the outline of that one; nil if it has to be stored again. unsaved is since when it is outdated.
	saved   *outline
	unsaved time.Time
	known   api.BucketStatus // the parts that only loops of the session find out
	lost    []string         // images
	// protection is nil until the bucket's settings were read.
	protection *api.BucketProtection
	// problems has the last error of each loop.
	problems map[string]error
}

func newSession(k *Keeper, at place, life state.Life) *session {
	s := &session{Keeper: k, at: at, life: life, writer: rand.Text(), problems: map[string]error{}, unsaved: time.Now(),
		images: newImageShelf(k.cfg, at.images()), known: k.cfg.Store.View().Recovery().Status}
	s.locks = at.client.NewLocks()
	s.mirror = k.cfg.Vault.NewMirror(at.vault(), s.settled)
	return s
}

// run writes to the bucket until ctx ends.
func (s *session) run(ctx context.Context) {
	foreign := 0
	save := func(ctx context.Context) { s.repeat(ctx, "state", lookEvery, s.save) }
	mark := func(ctx context.Context) {
		s.repeat(ctx, "mark", markEvery, func(ctx context.Context) error { return s.mark(ctx, &foreign) })
	}
	check := func(ctx context.Context) {
		// Restarts and elections must not put the check off for ever.
		term.Sleep(ctx, untilCheck(cmp.Or(s.status(time.Now()).Checked, s.life.Began), time.Now()))
		s.repeat(ctx, "check", time.Hour, func(ctx context.Context) error {
			now := time.Now()
			return s.check(ctx, func(name string) bool { return vault.Due(name, now, checkHours) })
		})
	}
	defer term.Beside(ctx, s.mirror.Run, save, s.runLocks, mark, check)()
	for term.Sleep(ctx, lookEvery) {
		if err := s.note(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("status of the bucket not recorded", "err", err)
		}
	}
}

// untilCheck returns how long a new session waits before it checks the bucket, which was last done at a time.
func untilCheck(last, now time.Time) time.Duration {
	if state.FromFuture(last, now) {
		return markEvery
	}
	return max(markEvery, time.Hour-now.Sub(last))
}

// repeat does something at intervals, and sooner after an error, until ctx ends.
func (s *session) repeat(ctx context.Context, name string, every time.Duration, do func(context.Context) error) {
	for retry := retryMin; ctx.Err() == nil; {
		err := do(ctx)
		s.mu.Lock()
		s.problems[name] = err
		s.mu.Unlock()
		if err == nil {
			retry = retryMin
			term.Sleep(ctx, every)
			continue
		}
		term.Sleep(ctx, retry)
		retry = min(2*retry, max(retryMax, every/10))
	}
}

// settled returns a time before which no state that a restore might take was made: the newest, or the one before it.
func (s *session) settled() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := len(s.states); {
	case s.cfg.Store.View().Recovery().Recipient == "":
		return time.Now()
	case n < 2:
		return time.Time{}
	default:
		return s.states[n-2].at
	}
}

// status returns what the bucket has and lacks.
func (s *session) status(now time.Time) api.BucketStatus {
	p, v := s.mirror.Progress(), s.cfg.Store.View()
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.known
	out.At, out.Behind, out.Problem = now, p.Oldest, ""
	if p.Known {
		out.Files, out.Waiting, out.WaitingSize = p.Files, p.Waiting, p.WaitingSize
	} else { // the last leader may have known more
		out.Behind = cmp.Or(s.known.Behind, s.known.At, s.life.Began)
	}
	if v.Recovery().Recipient != "" {
		unsaved := s.unsaved
		if unsaved.IsZero() && !s.saved.equal(outlineOf(v)) {
			unsaved = now
		}
		out.Behind = earliest(out.Behind, unsaved)
	}
	out.Lost = api.SampleOf(slices.Concat(s.lost, p.Lost))
	if err := cmp.Or(p.Problem, s.problems["state"], s.problems["mark"], s.problems["check"]); err != nil {
		out.Problem, out.Failing = err.Error(), cmp.Or(s.known.Failing, now)
	} else if p.Known {
		out.Failing = time.Time{}
	} else {
		out.Problem = s.known.Problem
	}
	s.known.Failing = out.Failing
	return out
}

// earliest returns the earlier of two times that are not zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// note records the status if something has gone wrong or is right again, or if the record is old.
func (s *session) note(ctx context.Context) error {
	s.noting.Lock()
	defer s.noting.Unlock()
	now := time.Now()
	old, status := s.cfg.Store.View().Recovery().Status, s.status(now)
	if old.Problem == "" && now.Sub(status.Failing) < failingMin {
		status.Problem, status.Failing = "", time.Time{}
	}
	caughtUp := !old.Behind.IsZero() && status.Behind.IsZero()
	lag := s.cfg.Store.View().Settings().BucketLag
	sameDelay := old.Overdue(lag).IsZero() == status.Overdue(lag).IsZero() // with a lag, it may never catch up fully
	recent := now.Sub(old.At) < noteEvery && !state.FromFuture(old.At, now)
	if recent && !caughtUp && sameDelay && (old.Problem == "") == (status.Problem == "") &&
		(old.LockProblem == "") == (status.LockProblem == "") &&
		old.StateKey == status.StateKey && old.Damaged.Count == status.Damaged.Count &&
		old.Lost.Count == status.Lost.Count && slices.Equal(old.Twins, status.Twins) {
		return nil
	}
	return term.Try(ctx, s.cfg.Store, time.Now, state.NoteBucket{Life: s.life.ID, Status: status})
}

// mark says that this life goes on, and looks for twins. foreign counts how often in a row another writer has replaced
// the mark. Once is the leader before, and twice its last word. More is a copy of the servers' disks, which has the
// same epoch.
//
// Nothing in the rack removes the mark of a running life. So if it is gone or unreadable, someone is deleting or
// overwriting files, and the hourly check would come too late.
func (s *session) mark(ctx context.Context, foreign *int) error {
	old, err := s.at.readMark(ctx)
	if err != nil {
		return err
	}
	s.wiped = s.wiped || s.marked && old.Writer == ""
	mine := mark{Rack: s.cfg.Store.View().Rack().Name, Began: s.life.Began, Seen: time.Now().UTC(), Writer: s.writer}
	if err := s.at.writeMark(ctx, mine); err != nil {
		return err
	}
	s.marked = true
	if s.wiped {
		if err := s.check(ctx, func(string) bool { return false }); err != nil {
			return err
		}
		s.wiped = false
	}
	*foreign++
	if old.Writer == s.writer || old.Writer == "" {
		*foreign = 0
	}
	if *foreign > 2 {
		return term.Try(ctx, s.cfg.Store, time.Now,
			state.BeginLife{ID: newLife(s.cfg.Rand()), Epoch: s.cfg.Epoch, Twin: true})
	}
	return s.findTwins(ctx)
}

// findTwins looks for other lives of the rack that have gone on since this one began, and still do.
func (s *session) findTwins(ctx context.Context) error {
	all, err := s.at.client.List(ctx, racksFolder+s.at.rack+"/")
	if err != nil {
		return err
	}
	var twins []string
	for _, o := range all {
		life, isMark := strings.CutSuffix(o.Name, "/"+markName)
		if !isMark || life == s.life.ID {
			continue
		}
		m, err := place{s.at.client, s.at.rack, life}.readMark(ctx)
		if err != nil {
			return err
		}
		if m.Seen.After(s.life.Began) && time.Since(m.Seen) < twinMax {
			twins = append(twins, life)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.Twins = twins
	return nil
}

// check looks for everything that should be in the bucket, reads what is due, and has the rest stored again.
func (s *session) check(ctx context.Context, due func(name string) bool) error {
	s.checking.Lock()
	defer s.checking.Unlock()
	var damaged []string
	var err error
	for _, check := range []func(context.Context, func(string) bool) ([]string, error){
		s.checkState, s.checkImages, s.cfg.CheckDumps, s.mirror.Check,
	} {
		if err == nil {
			var bad []string
			bad, err = check(ctx, due)
			damaged = append(damaged, bad...)
		}
	}
	if err == nil || len(damaged) > 0 {
		s.mu.Lock()
		s.known.Checked, s.known.Damaged = time.Now(), api.SampleOf(damaged)
		s.mu.Unlock()
	}
	if err != nil {
		return err
	}
	return s.findTwins(ctx)
}

func (s *session) checkImages(ctx context.Context, due func(string) bool) ([]string, error) {
	bad, err := s.images.check(ctx, due)
	if len(bad) > 0 {
		s.saveAgain()
	}
	return bad, err
}
