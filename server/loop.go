package server

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"log/slog"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/backups"
	"slipway/server/steps/builds"
	"slipway/server/steps/canary"
	"slipway/server/steps/drain"
	"slipway/server/steps/edge"
	"slipway/server/steps/encryption"
	"slipway/server/steps/ingress"
	"slipway/server/steps/liveness"
	"slipway/server/steps/operations"
	"slipway/server/steps/reap"
	"slipway/server/steps/rollout"
	"slipway/server/steps/rotation"
	"slipway/server/steps/stops"
	"slipway/server/steps/timers"
	"slipway/server/steps/turns"
	"slipway/server/steps/updates"
)

// step makes one kind of decision for the leader.
type step func(*state.View, state.Changes, steps.Input) ([]state.Command, time.Time)

// allSteps returns the steps of a pass, in order. They all see the same snapshot: the others see in the next pass what
// one step decides. The check for silent nodes comes before them.
func (d *Decider) allSteps() []step {
	return []step{d.conditions.Step, d.moveCanaries, drain.Volumes, builds.Step, rollout.Step, timers.Step,
		backups.Step, backups.Volumes, backups.Restores, operations.Step, updates.Step,
		d.unplaced.Step, turns.Step, ingress.Step, edge.Float, d.schedule, d.runJobs, d.displace, d.spread,
		rotation.Step, encryption.Step, reap.Expire, reap.Step, reap.Purge, reap.PurgeGenerations}
}

// batchMax is how many commands are proposed before the loop waits for their results. It limits how far the log can be
// ahead of the state.
const batchMax = 100

// After a pass the leader pauses to collect changes: pauseShare times as long as the pass took to decide, at most
// pauseMax. The cost of a pass depends on how many services changed, and in a large rack they change all the time while
// it starts. After a small pass, the next follows almost at once.
const (
	pauseShare = 2
	pauseMax   = 2 * time.Second
)

// wakeSoonest is the shortest wait for a timer, so that timers alone cannot cause passes all the time.
const wakeSoonest = 5 * time.Millisecond

// overdueMax is the longest that a wake-up waits because the last look at everything has taken long.
const overdueMax = 10 * time.Second

// loopStore is the part of the store that the loop needs.
type loopStore interface {
	// View returns the newest state, which includes everything that ProposeEach has applied.
	View() *state.View
	Follow(ctx context.Context, keep func(state.Changes) state.Changes) (*state.View, <-chan raftstore.Update)
	ProposeEach(ctx context.Context, entries []state.Entry) ([]state.Result, error)
}

// loop is the leader's loop: wait for a change or a timer → mark silent nodes as down → snapshot → run every step →
// propose all commands as one batch → remember the earliest wake-up.
//
// Between passes it keeps only the time of the next one and the cache of its Decider. A pass over some keys knows only
// their wake-ups, so it can move the next wake-up forward but not back. A wake-up looks at everything. The check for
// silent nodes has its own timer, and doubts start it too. It causes no other work.
type loop struct {
	store      loopStore
	heartbeats func() map[api.NodeID]time.Time
	unanswered func() map[api.NodeID]time.Time
	reached    func() map[api.NodeID]bool
	resumed    func() time.Time
	doubts     <-chan struct{} // receives a value when a node may be down soon
	canaries   func() map[api.CanaryID]api.CanaryCount
	now        func() time.Time
	seed       func() uint64
	settle     time.Duration // as in steps.Input
	releases   steps.ReleaseLimits
	log        *slog.Logger
	// proposed receives the decisions once they are in the log, passed the duration of each pass; it may be nil.
	proposed func(decided []state.Entry)
	passed   func(took time.Duration)
	// processed receives the index of the state that a pass has finished with. advanced is called after each step and
	// each batch of applied commands.
	processed func(index uint64)
	advanced  func()

	decider Decider
}

// run runs the loop until ctx ends, which happens when leadership is lost.
func (l *loop) run(ctx context.Context) error {
	v, updates := l.store.Follow(ctx, func(ch state.Changes) state.Changes { return ch })
	changes, leader := state.Everything(), l.now()
	var due time.Time   // zero for never
	var spare time.Time // from when there is time to look at everything again, although changes keep coming
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		began := l.now()
		wake, rested, err := l.pass(ctx, v, changes, leader)
		if err != nil {
			return err
		}
		if changes.All {
			spare = l.now().Add(min(pauseShare*l.now().Sub(began), overdueMax))
		}
		due = nextDue(due, changes, wake)
		if due.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(max(wakeSoonest, due.Sub(l.now())))
		}
		if changes, err = l.next(ctx, updates, timer.C); err != nil {
			return err
		}
		if err := l.gather(ctx, updates, &changes, steps.Sooner(rested, l.decider.livenessDue)); err != nil {
			return err
		}
		if now := l.now(); !due.IsZero() && !now.Before(due) && !now.Before(spare) {
			changes = state.Everything() // the timer never fires if an update is ready after each pass, as with a large job
		}
		if state.FromFuture(began, l.now()) {
			changes = state.Everything() // the clock was set back, so the wake-up may be years away
		}
		// An update may have arrived while this pass proposed. Its view is older than the proposals, and would lead to
		// the same decisions again.
		v = l.store.View()
	}
}

// timerWaitMax is the longest that the leader waits for a timer, because the clock may be changed.
const timerWaitMax = time.Minute

// next waits for a reason for another pass, and returns the changes to look at. Services that the last pass left are
// handled soon, together with new changes. A timer of the state and the check for silent nodes add no changes.
func (l *loop) next(ctx context.Context, updates <-chan raftstore.Update, due <-chan time.Time) (state.Changes, error) {
	var little <-chan time.Time
	at, any := l.store.View().NextTimer()
	if any {
		at = steps.Sooner(at, l.now().Add(timerWaitMax))
	}
	at = steps.Sooner(at, steps.Sooner(l.decider.jobsDue, l.decider.spreadDue))
	at = steps.Sooner(at, steps.Sooner(l.decider.livenessDue, l.decider.canaryDue))
	at = steps.Sooner(at, l.decider.conditions.Due)
	if len(l.decider.left) > 0 {
		at = l.now()
	}
	if !at.IsZero() {
		little = time.After(max(wakeSoonest, at.Sub(l.now())))
	}
	select {
	case <-ctx.Done():
		return state.Changes{}, context.Cause(ctx)
	case u, ok := <-updates:
		if !ok {
			return state.Changes{}, context.Cause(ctx)
		}
		return u.Changes, nil
	case <-due:
		return state.Everything(), nil
	case <-l.doubts:
		l.decider.livenessDue = l.now()
		return state.Changes{}, nil
	case <-little:
		return state.Changes{}, nil
	}
}

// gather merges further updates into changes, until the given time.
func (l *loop) gather(
	ctx context.Context, updates <-chan raftstore.Update, changes *state.Changes, until time.Time,
) error {
	wait := min(until.Sub(l.now()), pauseMax) // the clock may have been set back
	if wait <= 0 {
		return nil
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case u, ok := <-updates:
			if !ok {
				return context.Cause(ctx)
			}
			changes.Merge(u.Changes)
		case <-l.doubts:
			l.decider.livenessDue = l.now()
			return nil
		case <-timer.C:
			return nil
		}
	}
}

// nextDue returns when to look at everything, given the wake-up that a pass over ch asked for.
func nextDue(due time.Time, ch state.Changes, wake time.Time) time.Time {
	if ch.All {
		return wake
	}
	return steps.Sooner(due, wake)
}

// pass decides on one snapshot and proposes the decisions. Before that it marks silent nodes as down, so that the same
// pass replaces their processes. The next pass is due by wake, and not before rested.
func (l *loop) pass(
	ctx context.Context, v *state.View, ch state.Changes, leader time.Time,
) (wake, rested time.Time, err error) {
	began := l.now()
	in := steps.Input{Now: began, IDs: api.NewIDs(l.seed()), Leader: leader, AuthorityOverlap: l.settle,
		Releases: l.releases, Resumed: l.resumed()}
	if l.decider.checksNodes(ch, in.Now) { // these maps are long in a large rack
		in.Heartbeats, in.Unanswered, in.Reached = l.heartbeats(), l.unanswered(), l.reached()
		if down := l.decider.silentNodes(v, in); len(down) > 0 {
			if err := l.propose(ctx, down, ch.Merge); err != nil {
				return wake, rested, err
			}
			v = l.store.View()
		}
	}
	in.Canaries = l.canaries()
	entries, wake := l.decider.decide(v, ch, in, l.advanced)
	thought := l.now()
	rested = thought
	if len(l.decider.left) == 0 {
		rested = thought.Add(min(pauseShare*thought.Sub(began), pauseMax))
	}
	if err := l.propose(ctx, entries, func(state.Changes) {}); err != nil {
		return wake, rested, err
	}
	l.processed(v.Index())
	if l.passed != nil {
		l.passed(l.now().Sub(began))
	}
	return wake, rested, nil
}

// propose proposes decisions. It calls changed with what each of them has changed.
func (l *loop) propose(ctx context.Context, entries []state.Entry, changed func(state.Changes)) error {
	for chunk := range slices.Chunk(entries, batchMax) {
		results, err := l.store.ProposeEach(ctx, chunk)
		if err != nil {
			return err
		}
		l.advanced()
		l.logRejected(chunk, results)
		for _, r := range results {
			changed(r.Changes)
		}
		l.proposed(chunk)
		clear(chunk) // release the memory: the state has the result, and plans can be large
	}
	return nil
}

// Decide is one pass of the leader as a pure function: every decision on one snapshot. The simulator uses it too.
func (d *Decider) Decide(v *state.View, ch state.Changes, in steps.Input) (entries []state.Entry, wake time.Time) {
	if d.checksNodes(ch, in.Now) {
		entries = d.silentNodes(v, in)
	}
	more, wake := d.decide(v, ch, in, func() {})
	wake = steps.Sooner(wake, d.conditions.Due)
	if len(d.left) > 0 {
		wake = in.Now
	}
	wake = steps.Sooner(steps.Sooner(wake, d.jobsDue), steps.Sooner(d.livenessDue, d.canaryDue))
	wake = steps.Sooner(wake, d.spreadDue)
	if at, any := v.NextTimer(); any && at.After(in.Now) { // a timer that is due now changes the state
		wake = steps.Sooner(wake, at)
	}
	return append(entries, more...), wake
}

// checksNodes reports whether a pass looks for silent nodes. If nodes have changed, it notes that a later pass has to
// look: one that has just become ready cannot have been silent for too long yet.
func (d *Decider) checksNodes(ch state.Changes, now time.Time) bool {
	if len(ch.Nodes) > 0 {
		d.livenessDue = steps.Sooner(d.livenessDue, now.Add(liveness.Soonest))
	}
	return ch.All || !d.livenessDue.IsZero() && !now.Before(d.livenessDue)
}

// silentNodes decides which nodes are unreachable or down. Their next check has its own time, livenessDue.
func (d *Decider) silentNodes(v *state.View, in steps.Input) (entries []state.Entry) {
	cmds, due := liveness.Step(v, in)
	d.livenessDue = due
	return steps.Entries(cmds, in.Now)
}

// moveCanaries is the step for canaries. It looks at all of them, and keeps its next wake-up itself, in d.canaryDue.
func (d *Decider) moveCanaries(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, _ time.Time) {
	cmds, d.canaryDue = canary.Step(v, in)
	return cmds, time.Time{}
}

// decide runs the steps, for callers that handle d.left and d.livenessDue themselves. It calls taken after each step.
func (d *Decider) decide(
	v *state.View, ch state.Changes, in steps.Input, taken func(),
) (entries []state.Entry, wake time.Time) {
	gate := stops.NewGate(v, in)
	for _, run := range d.allSteps() {
		cmds, at := run(v, ch, in)
		wake = steps.Sooner(wake, at)
		entries = append(entries, steps.Entries(gate.Grant(cmds), in.Now)...)
		taken()
	}
	return entries, steps.Sooner(wake, gate.Wake)
}

// logRejected logs commands, and parts of them, that were rejected when they were applied.
func (l *loop) logRejected(entries []state.Entry, results []state.Result) {
	for i, r := range results {
		switch {
		case r.Err != nil && raftstore.TooLarge(r.Err):
			l.log.Warn("decision not taken", "command", entries[i].Command.Type(), "err", r.Err)
		case r.Err != nil:
			l.log.Debug("command rejected", "command", entries[i].Command.Type(), "err", r.Err)
		}
		for _, d := range r.Dropped {
			l.log.Debug("part of a command dropped", "command", entries[i].Command.Type(), "reason", d)
		}
	}
}

// randomSeed returns a random seed for IDs.
func randomSeed() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}
