package sim

import (
	"bytes"
	"fmt"
	"maps"
	"time"

	"slipway/api"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
	"slipway/server"
	"slipway/server/steps"
	"slipway/server/steps/autoscale"
)

// Server is one simulated server: a replica of the state behind a model of the replicated log. While it leads, it runs
// the real decisions.
type Server struct {
	w           *World
	name        string
	up          bool
	incarnation int           // changes with every crash
	skew        time.Duration // of its clock
	disk        disk

	role            role
	term            uint64
	vote            string
	leader          string // the leader that it knows
	votes           map[string]bool
	log             []entry
	synced          int // entries of the log that are on disk
	commit          uint64
	applied         uint64
	state           *state.State
	electionDue     time.Time
	electionPending bool

	// While it leads:
	next, match map[string]uint64
	lastContact map[string]time.Time
	since       time.Time // by its clock; zero until the barrier is applied
	barrier     uint64
	decider     *server.Decider
	changes     state.Changes
	passing     bool
	due         time.Time // by its clock
	dueEvent    time.Time
	heartbeats  map[api.NodeID]time.Time
	unanswered  map[api.NodeID]time.Time // as in steps.Input
	resumed     time.Time
	waiting     map[uint64]func([]state.Result) // proposals, by index
	batched     []batchedRequest
	histories   *autoscale.Histories // of the load
}

// now is the server's clock.
func (s *Server) now() time.Time { return s.w.Now.Add(s.skew) }

// later schedules an event, which is dropped if the server crashes before it.
func (s *Server) later(d time.Duration, do func()) {
	life := s.incarnation
	s.w.after(d, func() {
		if s.up && s.incarnation == life {
			s.w.whenAwake(s.name, do)
		}
	})
}

// start boots a server from its disk.
func (s *Server) start() {
	s.up, s.incarnation = true, s.incarnation+1
	s.role, s.term, s.vote, s.leader = follower, s.disk.term, s.disk.vote, ""
	s.log = s.disk.load()
	s.synced, s.electionPending = len(s.log), false
	s.stopLeading()
	s.restore()
	s.resetElection()
}

// restore loads the state from the snapshot.
func (s *Server) restore() {
	s.state = state.New()
	if body := s.disk.snapshot.body; body != nil {
		st, err := state.Decode(bytes.NewReader(body))
		if err != nil {
			s.w.fail("%s cannot read its snapshot: %v", s.name, err)
			return
		}
		s.state = st
	}
	s.commit, s.applied = s.disk.snapshot.index, s.disk.snapshot.index
}

// crash stops a server. Half of the first record that was not synced may be on disk.
func (s *Server) crash() {
	if !s.up {
		return
	}
	s.w.note("%s crashes", s.name)
	if s.synced < len(s.log) && s.w.torn && !s.disk.Full {
		half := s.log[s.synced].encode()
		s.disk.records = append(s.disk.records, half[:len(half)/2])
	}
	s.up, s.incarnation = false, s.incarnation+1
}

func (s *Server) restart() {
	if !s.up {
		s.w.note("%s starts", s.name)
		s.start()
	}
}

// advance applies the committed entries.
func (s *Server) advance(commit uint64) {
	last, _ := s.last()
	s.commit = max(s.commit, min(commit, last))
	for s.applied < s.commit {
		e := s.log[s.applied-s.disk.snapshot.index]
		s.applied++
		s.apply(e)
	}
	if uint64(len(s.log)) > 2*snapshotSize && s.applied-s.disk.snapshot.index > snapshotSize && !s.disk.Full {
		s.compact()
	}
}

// compact replaces the applied part of the log by a snapshot.
func (s *Server) compact() {
	var b bytes.Buffer
	if err := s.state.View().Encode(&b); err != nil {
		s.w.fail("%s cannot write a snapshot: %v", s.name, err)
		return
	}
	n := s.applied - s.disk.snapshot.index
	if uint64(s.synced) < n {
		return
	}
	term, _ := s.termAt(s.applied)
	s.log = append([]entry(nil), s.log[n:]...)
	s.disk.records = append([][]byte(nil), s.disk.records[n:]...)
	s.synced -= int(n)
	s.disk.snapshot = snapshot{s.applied, term, b.Bytes()}
	s.w.compare(s, b.Bytes())
}

// apply applies one entry to the replica, and to World.State if this server is the first to apply it.
func (s *Server) apply(e entry) {
	var results []state.Result
	if len(e.data) > 0 {
		entries, err := codec.Decode(e.data)
		if err != nil {
			s.w.fail("%s cannot read entry %d: %v", s.name, e.index, err)
			return
		}
		results = s.state.ApplyAll(e.index, entries)
		s.w.committed(e, entries, results)
	} else {
		s.w.committed(e, nil, nil)
	}
	if s.role != leader {
		return
	}
	if e.index == s.barrier {
		s.since = s.now()
		s.changes = state.Everything()
		s.planPass()
		s.w.leaderReady(s)
	}
	if len(results) > 0 { // they share their changes
		s.changes.Merge(results[0].Changes)
		s.w.push(s, results[0].Changes)
	}
	if !s.since.IsZero() && !s.changes.Empty() {
		s.planPass()
	}
	if done := s.waiting[e.index]; done != nil {
		delete(s.waiting, e.index)
		done(results)
	}
}

// beginLeading commits a barrier: only then does the leader know what was committed before.
func (s *Server) beginLeading() {
	s.stopLeading()
	s.decider = new(server.Decider)
	s.heartbeats, s.waiting = map[api.NodeID]time.Time{}, map[uint64]func([]state.Result){}
	s.histories = new(autoscale.Histories)
	s.barrier = s.appendOwn(nil)
	s.scale()
}

func (s *Server) stopLeading() {
	s.since, s.barrier, s.decider, s.heartbeats, s.waiting = time.Time{}, 0, nil, nil, nil
	s.unanswered = nil
	s.changes, s.due, s.passing, s.batched = state.Changes{}, time.Time{}, false, nil
}

// appendOwn appends an entry as the leader and returns its index. If the disk refuses the write it returns 0, and the
// server steps down: others may have space.
func (s *Server) appendOwn(data []byte) uint64 {
	last, _ := s.last()
	if !s.write([]entry{{last + 1, s.term, data}}) {
		s.follow("")
		return 0
	}
	term := s.term
	s.sync(func() {
		if s.role == leader && s.term == term {
			s.commitMajority()
		}
	})
	for _, o := range s.w.servers {
		if o != s {
			s.replicate(o)
		}
	}
	return last + 1
}

// propose commits entries. done receives their results, or is never called.
func (s *Server) propose(entries []state.Entry, done func([]state.Result)) {
	data, err := codec.Encode(entries)
	if err != nil {
		s.w.fail("%s cannot encode: %v", s.name, err)
		return
	}
	if index := s.appendOwn(data); index > 0 && done != nil {
		s.waiting[index] = done
	}
}

// planPass schedules a pass of the leader.
func (s *Server) planPass() {
	if !s.passing {
		s.passing = true
		s.later(time.Millisecond, s.pass)
	}
}

// pass is one pass of the leader: the real decisions, from its own replica.
func (s *Server) pass() {
	s.passing = false
	if s.role != leader || s.since.IsZero() || s.w.passive {
		return
	}
	ch := s.changes
	if !s.due.IsZero() && !s.due.After(s.now()) {
		ch = state.Everything() // woken by the timer
	}
	s.changes = state.Changes{}
	in := steps.Input{Now: s.now(), IDs: api.NewIDs(s.w.rand.Uint64()), Leader: s.since,
		Heartbeats: maps.Clone(s.heartbeats), Unanswered: s.unanswered, Reached: s.w.reached(s), Resumed: s.resumed}
	v := s.state.View()
	entries, wake := s.decider.Decide(v, ch, in)
	for _, e := range entries {
		s.w.checkRoutes(v, e.Command)
	}
	s.w.Passes++
	s.due = steps.Sooner(s.due, wake)
	if ch.All {
		s.due = wake
	}
	if !s.due.IsZero() {
		s.wake()
	}
	if len(entries) > 0 {
		s.propose(entries, nil)
	}
}

// wake schedules a pass for the earliest time that a decision asked for.
func (s *Server) wake() {
	at := laterOf(s.due.Add(-s.skew), s.w.Now.Add(time.Millisecond))
	if s.dueEvent.After(s.w.Now) && !at.Before(s.dueEvent) {
		return
	}
	s.dueEvent = at
	s.later(at.Sub(s.w.Now), func() {
		if s.role == leader && !s.due.IsZero() {
			if s.due.After(s.now()) {
				s.wake()
				return
			}
			s.planPass()
		}
	})
}

// request handles the request of a client. The answer comes when the commands are committed and applied; a server that
// is not the leader refuses them.
func (s *Server) request(
	from, actor string, id api.RequestID, commands []state.Command, answer func(ok bool, results []state.Result),
) {
	if !s.up {
		return
	}
	reply := func(ok bool, results []state.Result) {
		s.w.send(s.name, from, func() { answer(ok, results) })
	}
	if s.role != leader || s.since.IsZero() {
		reply(false, nil)
		return
	}
	entries := make([]state.Entry, len(commands))
	for i, c := range commands {
		entries[i] = state.Entry{At: s.now(), Actor: actor, Command: c}
		if id != "" {
			entries[i].Request = api.RequestID(fmt.Sprint(id, "-", i))
		}
	}
	s.batch(entries, func(results []state.Result) { reply(true, results) })
}

// batchTime is how long requests wait for others, to share one entry. A dispatcher with a thousand nodes has to do
// that too.
const batchTime = 5 * time.Millisecond

// batchedRequest is a request that waits for its entry.
type batchedRequest struct {
	entries []state.Entry
	done    func([]state.Result)
}

// batch proposes entries together with those that arrive within batchTime.
func (s *Server) batch(entries []state.Entry, done func([]state.Result)) {
	s.batched = append(s.batched, batchedRequest{entries, done})
	if len(s.batched) > 1 {
		return
	}
	term := s.term
	s.later(batchTime, func() {
		all := s.batched
		s.batched = nil
		if s.role != leader || s.term != term {
			return
		}
		var joined []state.Entry
		for _, g := range all {
			joined = append(joined, g.entries...)
		}
		s.propose(joined, func(results []state.Result) {
			for _, g := range all {
				g.done(results[:len(g.entries)])
				results = results[len(g.entries):]
			}
		})
	})
}
