package agent

import (
	"context"
	"maps"
	"slices"
	"time"

	"slipway/api"
)

// consult asks once for each failure of a copy whether a leader is there. It repeats the copy's status, which the
// leader acknowledges only when a majority has stored it. So a session that merely seems open does not count.
func (f *loopState) consult() {
	if f.ask == nil || f.consulted || !needsRestart(f.want, f.local, f.now()) {
		return
	}
	f.consulted = true
	f.askLeader()
}

// askLeader repeats the status, unless an earlier question is still open.
func (f *loopState) askLeader() {
	if f.ask != nil && f.answered == nil {
		f.local.Unanswered = f.now()
		f.answered = f.ask(f.id, f.local.report())
	}
}

// recordAnswer records that the leader has answered.
func (f *loopState) recordAnswer() {
	f.answered = nil
	f.turn = f.turn.answered(f.now())
	f.local.Unanswered = time.Time{}
}

// discard executes ActRestart. The new container gets the strays of the old one.
func (s *supervisor) discard(ctx context.Context, a *api.Assignment, l Local) actionResult {
	s.log.Warn("process restarts in place", "process", s.id, "why", l.Status.Message)
	s.observe.Note(s.id, l.Status.Message)
	r := actionResult{act: ActRestart}
	if s.strays.concerns(a, &l.Status) {
		r.strays = s.strays.carry(ctx, a, new(l.report()))
	}
	r.err = s.engine.Discard(ctx, a)
	return r
}

// recordRestart records the result of ActRestart. After an error, ActCreate tries again to remove the old container.
func (f *loopState) recordRestart(r actionResult) {
	if r.err != nil {
		f.log.Warn("old container not removed", "process", f.id, "err", r.err)
	}
	if f.local.Exit != nil {
		f.lastExit = f.local.Exit.At
	}
	f.local = Restarted(f.local, f.now())
	if len(r.strays) > 0 {
		f.local.Seen = seenWith(f.local.Seen, func(seen *api.Seen) { seen.Strays = r.strays })
	}
	f.consulted = false
	f.turn = turn{}
	if f.local.Revived && f.revived != nil {
		f.revived(f.id)
	}
}

// noteRevived records that a copy has come back after a reboot, so that the next registration names it.
func (a *Agent) noteRevived(id api.ProcessID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.revived[string(id)] {
		a.revived[string(id)] = true
		if a.abortRegister != nil {
			a.abortRegister()
		}
	}
}

// revivedCopies returns the copies that have come back after a reboot. outdated is called when there is another.
func (a *Agent) revivedCopies(outdated func()) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abortRegister = outdated
	return slices.Sorted(maps.Keys(a.revived))
}
