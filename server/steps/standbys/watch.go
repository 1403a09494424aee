package standbys

import (
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Watch is what the leader knows about a database beside the state. The zero value knows nothing.
type Watch struct {
	calls map[callKey]*call
	// timelines has what processes have answered as Answer.Timeline.
	timelines map[api.ProcessID]timeline
	// slots has how many slots each standby has copied.
	slots map[api.ProcessID]int
	// primary is the process that the rest is about. reached is when it last answered a poll, or else when the leader
	// began to wait for that.
	primary api.ProcessID
	reached time.Time
	// committed is when a poll last showed that the primary has put more WAL on its disk.
	committed time.Time
	// polled is the answer to the last poll, and progress what the polls show of each standby.
	polled   Answer
	progress map[int32]*progress
	// mark is where the primary was when it was first seen to obey the revision marked. Earlier commits may be on other
	// standbys than those of the revision, or on none.
	mark   Position
	marked uint64
	// accompanied is when a standby was last known to take the commits of the primary, or about to.
	accompanied time.Time
	condition
}

// timeline is that of a copy. followed means that it is a standby, so another copy has led on it.
type timeline struct {
	number   uint64
	followed bool
}

type callKey struct {
	process api.ProcessID
	kind    Kind
}

// call is the last order of a kind to a process. answered is zero while it is under way.
type call struct {
	revision       uint64
	sent, answered time.Time
	answer         Answer
}

// progress is what the polls of a primary show of a standby.
type progress struct {
	// most is the most that it has had. A standby that has gone another way asks for the same WAL again and again.
	most Position
	// moved is when it last had everything, or had more than before; at first, when the leader began to look.
	moved time.Time
	// caught is the last time at which it is known to have all that the primary had then; zero for never. It gets goalAt
	// when the standby reaches goal.
	caught, goalAt time.Time
	goal           Position
	// replayedAt is when it had last replayed all that it has, or more than before. upAt is when it last took connections.
	replayed         Position
	replayedAt, upAt time.Time
}

// Answered takes the answer to an order of Step.
func (w *Watch) Answered(o Order, a Answer, now time.Time) {
	c := w.calls[callKey{o.Process.ID, o.Kind}]
	if c == nil {
		return // the process has ended
	}
	c.answered, c.answer = now, a
	if a.Timeline != 0 && a.Timeline >= w.timelines[o.Process.ID].number {
		w.timelines[o.Process.ID] = timeline{a.Timeline, o.Standby != 0 && !a.WasPrimary}
	}
	if o.Kind == Reach && a.Problem != "" { // it is the network, not its data
		w.progressOf(o.Standby, now).moved = now
	}
	if o.Kind == Slots && a.Problem == "" {
		w.slots[o.Process.ID] = a.Slots
	}
	if o.Kind == Write && o.Process.ID == w.primary || o.Kind == Examine && o.Primary.ID == w.primary {
		w.condition.take(o, c)
	}
	if o.Kind != Poll || o.Process.ID != w.primary || a.Problem != "" {
		return
	}
	if now.Sub(w.reached) > unreachedMax { // nobody knows how the standbys did meanwhile
		clear(w.progress)
	}
	if w.polled.Position != 0 && a.Position > w.polled.Position {
		w.committed = now
	}
	w.reached, w.polled = now, a
	for _, s := range a.Senders {
		w.progressOf(s.Standby, now).note(s, a.Position, now)
	}
	if a.Obeys && w.marked != o.Revision && !slices.ContainsFunc(a.Senders, func(s Sender) bool {
		return s.Sync && !slices.Contains(o.Sync, s.Standby)
	}) {
		w.mark, w.marked = a.Position, o.Revision
	}
}

func (w *Watch) progressOf(standby int32, now time.Time) *progress {
	if w.progress[standby] == nil {
		w.progress[standby] = &progress{moved: now, replayedAt: now, upAt: now}
	}
	return w.progress[standby]
}

// note records how far a standby and its primary are.
func (p *progress) note(s Sender, primary Position, now time.Time) {
	flushed := s.Flushed
	if s.Replayed != p.replayed || s.Replayed >= flushed {
		p.replayedAt = now
	}
	p.replayed = s.Replayed
	if flushed > p.most || flushed >= primary {
		p.moved = now
	}
	p.most = max(p.most, flushed)
	switch {
	case flushed >= primary:
		p.caught = now
	case p.goalAt.IsZero():
	case flushed >= p.goal:
		p.caught = p.goalAt
	default:
		return
	}
	p.goal, p.goalAt = primary, now
}

// begin forgets what is about processes that have ended, or about another primary.
func (w *Watch) begin(v *state.View, x *api.Replication, now time.Time) {
	if w.calls == nil {
		*w = Watch{calls: map[callKey]*call{}, timelines: map[api.ProcessID]timeline{}, slots: map[api.ProcessID]int{}}
	}
	if w.progress == nil || w.primary != x.Primary {
		*w = Watch{
			calls: w.calls, timelines: w.timelines, slots: w.slots, primary: x.Primary, reached: now, accompanied: now,
			progress: map[int32]*progress{}, condition: unknownCondition(now),
		}
	}
	ended := func(id api.ProcessID) bool {
		p, ok := v.Process(id)
		return !ok || !p.Live()
	}
	maps.DeleteFunc(w.calls, func(k callKey, _ *call) bool { return ended(k.process) })
	maps.DeleteFunc(w.timelines, func(id api.ProcessID, _ timeline) bool { return ended(id) })
	maps.DeleteFunc(w.slots, func(id api.ProcessID, _ int) bool { return ended(id) })
}

// last returns the last answer of a process to a kind of order, if that order was for a revision.
func (w *Watch) last(id api.ProcessID, kind Kind, revision uint64) (*call, bool) {
	c := w.calls[callKey{id, kind}]
	return c, c != nil && c.revision == revision && !c.answered.IsZero()
}

// done is last for an order that has succeeded.
func (w *Watch) done(id api.ProcessID, kind Kind, revision uint64) (*call, bool) {
	c, ok := w.last(id, kind, revision)
	return c, ok && c.answer.Problem == ""
}
