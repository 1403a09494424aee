package dispatch

import (
	"context"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// sentState is what an agent has received.
type sentState struct {
	whole        bool // everything, at least once
	assigned     []*state.Assigned
	names, peers uint64 // change numbers of the tables
	routes       uint64
	servers      string
	drains       string
	table        *pb.Routes // the last route table
	// isolation is nil for an agent that does not enforce it, such as a stand-in.
	isolation *isolationVersion
	// tasks is how many of the assignments that the last message added or took away may be those of tasks.
	tasks int
}

// gapMax is the longest that new assignments wait for those before them.
const gapMax = time.Second

// sendUpdates sends an agent the current state whenever it differs from what the agent has.
func (s *Server) sendUpdates(ctx context.Context, c *session) error {
	if err := c.docs.awaitView(ctx, c.attachment); err != nil {
		return err
	}
	has := sentState{}
	if c.isolates {
		has.isolation = &isolationVersion{}
	}
	var next time.Time // the earliest time for more assignments
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.wake:
		}
		if wait := time.Until(next); wait > 0 && c.stale.Load() { // documents alone do not wait
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-time.After(wait):
			}
		}
		assigned, err := s.sendOnce(c, &has)
		if err != nil {
			return err
		}
		if assigned > 0 {
			next = time.Now().Add(s.gap(assigned))
		}
	}
}

// buffers are where assignments are written. A stream has its own copy of a message when Send returns. With new memory
// for each, a million assignments would leave 700 MB of garbage.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// sendOnce sends what an agent has not received yet, and returns how many assignments it added or took away. Tasks
// do not count: the backlog paces them, and a copy must not wait because of them.
func (s *Server) sendOnce(c *session, has *sentState) (assigned int, err error) {
	buffer := buffers.Get().(*[]byte)
	defer func() {
		clear(*buffer) // it has secrets
		*buffer = (*buffer)[:0]
		buffers.Put(buffer)
	}()
	has.tasks = 0
	for _, m := range s.updates(c, has, buffer) {
		assigned += len(m.GetAssignments().GetAssignment()) + len(m.GetAssignments().GetGone())
		if err := c.send(m); err != nil {
			return 0, err
		}
	}
	return assigned - has.tasks, nil
}

// gap returns how long a session waits after it sent assignments, to send the next changes together. A large plan comes
// in many entries of the log, and each message makes the node report. A node that has just got many processes is busy
// with them, so it loses little by waiting longer.
func (s *Server) gap(assigned int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return min(time.Duration(len(s.sessions)*assigned)*assignmentCost, gapMax)
}

// updates returns what an agent has not received yet. It appends the assignments to a buffer.
func (s *Server) updates(c *session, has *sentState, buffer *[]byte) (out []*pb.ServerMessage) {
	if !has.whole {
		has.peers, has.names = c.docs.changeNumbers(c.peers, c.names)
	}
	stale := c.stale.Swap(false) || !has.whole // before the state is read, so that no later change is missed
	v, before, after := c.docs.updates(has)
	out = before
	if stale {
		now, m := s.assigned(v, c, has, buffer)
		has.assigned, has.whole = now, true
		if m != nil {
			out = append(out, m)
		}
	}
	for range len(c.upcoming) {
		out = append(out, <-c.upcoming)
	}
	return append(out, after...)
}

// changeNumbers returns the change numbers of the peers and names that an agent already has, by their digests. An
// unknown digest gives 0.
func (d *sharedDocs) changeNumbers(peers, names digest) (atPeers, atNames uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.peers.changeNumber(peers), d.names.changeNumber(names)
}

// updates returns the current state, and the documents to send before and after the assignments of that state.
func (d *sharedDocs) updates(has *sentState) (v *state.View, before, after []*pb.ServerMessage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.isolation.since(has.isolation); m != nil {
		before = append(before, m)
	}
	if !has.whole || d.version != has.routes {
		before = append(before, d.routesSince(has.table))
		has.table = d.routes.GetRoutes()
	}
	if d.peers.at != has.peers {
		before = append(before, d.peersSince(has.peers))
	}
	if d.names.at != has.names {
		after = append(after, d.namesSince(has.names))
	}
	if !has.whole || d.serversText != has.servers {
		after = append(after, d.list)
	}
	if d.drains != nil && (!has.whole || d.drainsText != has.drains) {
		after = append(after, d.drains)
	}
	has.routes, has.peers, has.names, has.servers = d.version, d.peers.at, d.names.at, d.serversText
	has.drains = d.drainsText
	return d.view, before, after
}

// assigned returns the assignments that an agent has from now on, and the message with what changed. The message is
// nil if nothing changed.
func (s *Server) assigned(
	v *state.View, c *session, has *sentState, buffer *[]byte,
) ([]*state.Assigned, *pb.ServerMessage) {
	diff := compare(has.assigned, v.AssignedTo(c.node))
	if has.whole && len(diff.fresh)+len(diff.gone) == 0 {
		return has.assigned, nil
	}
	set := &pb.AssignmentSet{Version: v.Index(), Change: has.whole, Gone: diff.gone}
	if !set.Change {
		diff.fresh, set.Gone = diff.now, nil
	}
	if hasJobs(v) {
		has.tasks = len(set.Gone)
	}
	left := map[api.ProcessID]bool{}
	for _, a := range diff.fresh {
		p, _ := v.Process(a.ID)
		longer, err := s.cache.appendAssignment(*buffer, v, p, s.cfg.Secrets)
		if err != nil {
			s.cfg.Log.Error("assignment left out", "node", c.node, "process", p.ID, "err", err)
			left[p.ID] = true
			c.stale.Store(true) // the next update tries again
			continue
		}
		set.Assignment, *buffer = append(set.Assignment, longer[len(*buffer):]), longer
		if p.Kind == api.KindTask {
			has.tasks++
		}
	}
	return diff.without(left, has.assigned), &pb.ServerMessage{Kind: &pb.ServerMessage_Assignments{Assignments: set}}
}
