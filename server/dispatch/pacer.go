package dispatch

import (
	"context"
	"math"
	"runtime/metrics"
	"time"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// The estimated costs of an update. They limit how often the agents get updates: the next one waits for as long as all
// sessions together may need for the last. New machines are not urgent, and many can join at once. To tell every node
// of each of them at once would take so much time that the server could not stay leader.
const (
	documentCost   = 50 * time.Microsecond // a changed document, for one session
	peersCost      = 10 * documentCost     // if only the peers changed
	endpointCost   = 10 * time.Nanosecond  // each changed endpoint
	peerCost       = 100 * time.Nanosecond // each changed peer
	assignmentCost = 20 * time.Microsecond // each assignment
	// writeShare limits the time for writing documents to one part in writeShare.
	writeShare = 4
)

// Most of the work for a session comes after it was woken: its messages are encrypted, and a node with a new
// assignment answers with a report, which is made durable. At most aheadMax of this estimated work may be unfinished
// when more is started. Documents, too, may follow each other without a pause as long as they stay within it.
const (
	assignedCost = 200 * time.Microsecond
	aheadMax     = 200 * time.Millisecond
)

// Sessions are woken in batches. A batch is as many sessions as batchWork allows by their estimated cost. The next
// batch waits until no more goroutines wait for a processor than it has sessions (up to queueMin are always fine), but
// not longer than wakeMax. The reason is that each woken session makes other goroutines work, to encrypt, to send and
// to receive the answer, and the heartbeats between servers wait in the same queue. If they waited too long, the
// leader would lose its lease.
const (
	batchWork = 20 * time.Millisecond
	batchMin  = 16
	batchMax  = 512
	queueMin  = 128
	wakeMax   = 500 * time.Millisecond
)

// priorityMax is how many sessions with new assignments are woken before the sessions that wait only for documents.
// These are the nodes that take over from a lost node. If there are more, each would need documents and assignments at
// the same time, and their reports would change the documents again.
const priorityMax = 64

// pacer follows the state and wakes the sessions that have something to send.
type pacer struct {
	server *Server
	docs   *sharedDocs

	dirty           bool      // the state changed after the documents were written
	next, nextPeers time.Time // when to write them again; nextPeers: if only the peers changed
	sentBy          time.Time // when all sessions should have sent them

	waiting []*session    // sessions not yet woken for the documents
	cost    time.Duration // estimated, for each of them

	backlog backlog

	until time.Time  // when the started work should be done
	woke  time.Time  // when the last batch was woken
	queue func() int // how many goroutines wait for a processor
}

// run follows the state until ctx or updates end.
func (k *pacer) run(ctx context.Context, updates <-chan raftstore.Update) {
	k.dirty = true
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case u, ok := <-updates:
			if !ok {
				return
			}
			k.handle(ctx, u)
		case image := <-k.server.pushed:
			k.announce(k.docs.view, image)
		case <-timer.C:
			tasks := k.backlogTurn(time.Now()) <= 0 // asked first, or documents could take every turn
			if k.idle(time.Now()) <= 0 {
				k.act(ctx)
			}
			if tasks {
				k.wakeBacklog()
			}
		}
		timer.Reset(min(k.idle(time.Now()), k.backlogTurn(time.Now())))
	}
}

// handle takes a newer state and wakes the sessions whose assignments changed. If these are few, they go before the
// sessions that already wait.
func (k *pacer) handle(ctx context.Context, u raftstore.Update) {
	k.deferTasks(k.docs.view, u.View, u.Changes) // only this goroutine writes the view
	k.announceImages(k.docs.view, u.View, u.Changes.Apps)
	if len(u.Changes.Assigned)+len(u.Changes.Endpoints) > 0 {
		k.backlog.yieldsUntil = time.Now().Add(yieldFor)
	}
	if u.Changes.All || len(u.Changes.Assigned) > priorityMax {
		for len(k.waiting) > 0 && k.awaitTurn(ctx, k.cost) {
			k.act(ctx)
		}
	}
	k.server.endDownSessions(u.View, u.Changes)
	k.docs.setView(u.View, u.Changes)
	k.dirty = true
	if len(k.waiting) == 0 && k.idle(time.Now()) <= 0 {
		k.publish(ctx, u.Changes)
		return
	}
	document := time.Duration(0)
	if len(k.waiting) > 0 { // a woken session sends the documents too
		document = k.cost
	}
	k.wake(ctx, u.Changes, false, document)
}

// act does what is due: it wakes some of the waiting sessions, or updates the documents.
func (k *pacer) act(ctx context.Context) {
	switch {
	case len(k.waiting) > 0:
		n := min(len(k.waiting), batch(k.cost))
		k.poke(k.waiting[:n], k.cost)
		k.waiting = k.waiting[n:]
	case k.dirty:
		k.publish(ctx, state.Changes{})
	}
}

// idle returns how long there is nothing to do if the state does not change.
func (k *pacer) idle(now time.Time) time.Duration {
	switch {
	case len(k.waiting) > 0:
		return k.turn(now, k.cost)
	case !k.dirty:
		return math.MaxInt64
	case k.docs.urgent():
		return max(0, k.next.Sub(now))
	default:
		return max(0, maxTime(k.next, k.nextPeers).Sub(now))
	}
}

// publish writes the documents and wakes the sessions whose assignments changed. If a document changed, all other
// sessions wait for their turn.
func (k *pacer) publish(ctx context.Context, ch state.Changes) {
	began := time.Now()
	moved, endpoints, peers := k.docs.write()
	k.dirty, k.next = false, began.Add(writeShare*time.Since(began))
	k.nextPeers = k.next
	if !moved {
		k.wake(ctx, ch, false, 0)
		return
	}
	cost := documentCost + time.Duration(endpoints)*endpointCost
	sessions := time.Duration(k.wake(ctx, ch, true, cost+time.Duration(peers)*peerCost))
	round := sessions * cost
	k.sentBy = maxTime(k.sentBy, began).Add(round)
	k.next = maxTime(k.next, k.sentBy.Add(-max(0, aheadMax-round)))
	k.nextPeers = maxTime(k.next, began.Add(sessions*peersCost))
}

// wake wakes the sessions whose assignments changed, unless ctx ends before. If documents moved, all others wait for
// their turn. document is the estimated cost of the documents for each session. wake returns the number of all these
// sessions.
func (k *pacer) wake(ctx context.Context, ch state.Changes, moved bool, document time.Duration) int {
	all := moved || ch.All
	assigned, others := k.server.affected(ch, all)
	sessions := len(assigned) + len(others)
	few := len(assigned) <= priorityMax // these need not wait for the others
	for len(assigned) > 0 && (few || k.awaitTurn(ctx, document+assignedCost)) {
		n := min(len(assigned), batch(document+assignedCost))
		k.poke(assigned[:n], document+assignedCost)
		assigned = assigned[n:]
	}
	if all { // no session is waiting at this point
		k.waiting, k.cost = others, document
	}
	return sessions
}

// awaitTurn waits until the next batch may start, of sessions with this cost each. It returns false if ctx ended.
func (k *pacer) awaitTurn(ctx context.Context, cost time.Duration) bool {
	for wait := k.turn(time.Now(), cost); wait > 0; wait = k.turn(time.Now(), cost) {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// turn returns how long the next batch must wait.
func (k *pacer) turn(now time.Time, cost time.Duration) time.Duration {
	if wait := k.until.Add(-aheadMax).Sub(now); wait > 0 {
		return wait
	}
	if now.Sub(k.woke) < wakeMax && k.queue() > max(batch(cost), queueMin) {
		return time.Millisecond // nothing signals a shorter queue, so poll
	}
	return 0
}

// poke wakes sessions, and adds their estimated cost to the started work.
func (k *pacer) poke(sessions []*session, cost time.Duration) {
	now := time.Now()
	k.until, k.woke = maxTime(k.until, now).Add(time.Duration(len(sessions))*cost), now
	for _, c := range sessions {
		c.poke()
	}
}

// batch returns how many sessions are woken at once if each has this estimated cost.
func batch(cost time.Duration) int {
	return int(min(max(batchWork/max(cost, 1), batchMin), batchMax))
}

// runnable returns about how many goroutines of this process wait for a processor.
func runnable() int {
	waiting := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(waiting)
	return int(waiting[0].Value.Uint64())
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// endDownSessions ends the sessions of nodes that are unreachable or down. Such a node must
// register again.
func (s *Server) endDownSessions(v *state.View, ch state.Changes) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range ch.Nodes {
		if n, known := v.Node(id); known && n.Status != api.NodeReady && s.sessions[id] != nil {
			s.sessions[id].end()
		}
	}
}

// affected returns the sessions whose assignments changed and, if all is set, the others.
//
// The first are sorted by the IDs of their new processes, which is the order in which a plan went through the nodes.
// Their reports come back in about this order. So servers copy the pages of their state one after the other, and not
// the same ones again and again.
func (s *Server) affected(ch state.Changes, all bool) (assigned, others []*session) {
	assigned = s.outdate(byProcess(ch.Assigned))
	if !all {
		return assigned, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, c := range s.sessions {
		if _, first := ch.Assigned[node]; !first {
			if ch.All {
				c.stale.Store(true)
			}
			others = append(others, c)
		}
	}
	return assigned, others
}

// outdate notes that the assignments of nodes have changed, and returns their sessions.
func (s *Server) outdate(nodes []api.NodeID) (sessions []*session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, node := range nodes {
		if c := s.sessions[node]; c != nil {
			c.stale.Store(true)
			sessions = append(sessions, c)
		}
	}
	return sessions
}
