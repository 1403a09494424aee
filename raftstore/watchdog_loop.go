package raftstore

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// watchdog monitors a replica. Its loop does no I/O and never blocks, so that it still works when a disk hangs.
type watchdog struct {
	gate        *gate
	leading     chan bool     // capacity 1, what LeaderChanges returns
	ended       chan struct{} // closed when the loop has ended
	silenced    chan struct{} // closed when the server is silenced
	leaderSince time.Time     // since when this server is the leader; zero if it is not
	checked     time.Time     // time of the last check
	countFrom   time.Time     // start of the time that counts; see checkProgress
	offered     time.Time
	waits       time.Time   // the first check of those in a row that found changes waiting for the leader's loop
	shutdown    raft.Future // of Raft, once the server was silenced

	full   atomic.Bool // result of the last check of the disk
	asking atomic.Bool // a check of the disk is running
}

func newWatchdog() *watchdog {
	return &watchdog{gate: &gate{}, leading: make(chan bool, 1), ended: make(chan struct{}),
		silenced: make(chan struct{})}
}

// watch runs until the replica is closed, or dead.
func (s *Store) watch() {
	w := s.watchdog
	defer close(w.ended)
	l := s.cfg.limits
	if l == (limits{}) {
		l = defaultLimits
	}
	w.checked = time.Now()
	w.countFrom = w.checked
	tick := time.NewTicker(l.tick)
	defer tick.Stop()
	for {
		select {
		case <-s.closed:
			return
		case leads := <-s.raft.LeaderCh():
			if w.shutdown == nil {
				w.lead(leads)
			}
		case <-tick.C:
			if do, why := l.judge(s.observe(l.hang / 2)); do != stepNone && s.do(do, why) {
				return
			}
		}
	}
}

// lead sends whether this server is the leader. It replaces a value that was not received yet.
func (w *watchdog) lead(leads bool) {
	w.leaderSince = time.Time{}
	if leads {
		w.leaderSince = time.Now()
	}
	select {
	case <-w.leading:
	default:
	}
	w.leading <- leads // this goroutine is the only one that sends
}

// checkProgress records the time of a check. Since the last one, the machine may have been suspended, or too busy to
// run this program. Of such a pause, only the first part, as long as most, counts for what has made no progress since
// the given times.
func (w *watchdog) checkProgress(now time.Time, most time.Duration, since ...time.Time) {
	pause := now.Sub(w.checked) - most
	w.checked = now
	if pause <= 0 {
		return
	}
	for _, t := range since {
		if t.After(w.countFrom) {
			w.countFrom = t
		}
	}
	if w.countFrom = w.countFrom.Add(pause); w.countFrom.After(now) {
		w.countFrom = now
	}
}

// stuckSince returns since when the leader's loop makes no progress although changes wait for it. Its last progress can
// be older: in a quiet rack, the loop has nothing to do for minutes, and a check may come just after a change.
func (w *watchdog) stuckSince(now, progress time.Time, waits bool) time.Time {
	switch {
	case !waits:
		w.waits = time.Time{}
	case w.waits.IsZero():
		w.waits = now
	}
	if progress.After(w.waits) {
		return progress
	}
	return w.waits
}

// observe collects what judge needs. most is how much of a pause counts.
func (s *Store) observe(most time.Duration) observation {
	w := s.watchdog
	g := observation{
		leaderSince: w.leaderSince, busy: s.log.BusySince(), failed: s.log.Failed(), unread: s.fsm.failed.get(),
		others: s.Servers() > 1, full: w.full.Load(), offered: w.offered, silenced: w.shutdown != nil,
	}
	if s.cfg.Loop != nil && !w.leaderSince.IsZero() {
		g.loop, g.loopWaits = s.cfg.Loop(s.View().Index())
	}
	g.loop = w.stuckSince(time.Now(), g.loop, g.loopWaits)
	w.checkProgress(time.Now(), most, g.busy, g.leaderSince, g.loop)
	g.now, g.countFrom = w.checked, w.countFrom
	if w.asking.CompareAndSwap(false, true) {
		go func() { // ends when the disk answers
			w.full.Store(s.log.DiskFull())
			w.asking.Store(false)
		}()
	}
	return g
}

// do takes a step and reports whether it was the last.
func (s *Store) do(do step, why string) bool {
	w, log := s.watchdog, s.cfg.Log
	switch do {
	case stepOffer:
		w.offered = time.Now()
		go func() { // ends when Raft answers: never, if its loop hangs
			log.Warn("leadership offered", "cause", why)
			if err := s.raft.LeadershipTransfer().Error(); err != nil {
				log.Warn("leadership not taken", "err", err)
			}
		}()
	case stepSilence:
		w.gate.shut.Store(true)
		w.shutdown = s.raft.Shutdown()
		close(w.silenced)
		w.lead(false)
		log.Error("replica stopped", "cause", why) // last, because the log may be on the same disk
	case stepDie:
		w.gate.shut.Store(true)
		w.lead(false)
		err := died(why)
		if unread := s.fsm.failed.get(); unread != nil {
			err = stopped(unread)
		}
		if s.cfg.Died == nil {
			panic(err) // otherwise this server would look alive
		}
		s.cfg.Died(err)
		return true
	}
	return false
}

// Silenced reports whether this server has left Raft because its disk hangs. It never learns who leads after that.
func (s *Store) Silenced() bool {
	select {
	case <-s.watchdog.silenced:
		return true
	default:
		return false
	}
}
