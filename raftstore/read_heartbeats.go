package raftstore

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// heartbeats is a transport that records, for each server, when the last heartbeat that it confirmed was sent.
// raft.VerifyLeader accepts the answer to any heartbeat, even to one that was sent before the call. So a delayed
// answer could confirm a leader that has already been replaced.
type heartbeats struct {
	raft.Transport

	mu            sync.Mutex
	clock         uint64 // logical time: counts heartbeats and checks
	lastConfirmed map[raft.ServerID]confirmedHeartbeat
	moved         chan struct{} // closed and replaced whenever lastConfirmed changes
}

// confirmedHeartbeat says when a confirmed heartbeat was sent, and in which term.
type confirmedHeartbeat struct {
	sent, term uint64
	answered   time.Time
}

// newHeartbeats returns the heartbeats of a transport.
func newHeartbeats(t raft.Transport) *heartbeats {
	return &heartbeats{Transport: t, lastConfirmed: map[raft.ServerID]confirmedHeartbeat{},
		moved: make(chan struct{})}
}

// Now returns a logical time after that of everything sent so far.
func (h *heartbeats) Now() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	return h.clock
}

// AppendEntries implements raft.Transport; heartbeats go this way.
func (h *heartbeats) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	sent := h.Now()
	if err := h.Transport.AppendEntries(id, target, args, resp); err != nil {
		return err
	}
	if !resp.Success || resp.Term != args.Term {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := h.lastConfirmed[id]; last.term < args.Term || last.term == args.Term && last.sent < sent {
		h.lastConfirmed[id] = confirmedHeartbeat{sent, args.Term, time.Now()}
		close(h.moved)
		h.moved = make(chan struct{})
	}
	return nil
}

// Next returns a channel that is closed when the next heartbeat is confirmed.
func (h *heartbeats) Next() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.moved
}

// Confirmed reports whether a majority of the voters, including self, confirmed a heartbeat of the term that was sent
// after a logical time.
func (h *heartbeats) Confirmed(self raft.ServerID, servers []raft.Server, term, after uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	voters, votes := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if last := h.lastConfirmed[s.ID]; s.ID == self || last.term == term && last.sent > after {
			votes++
		}
	}
	return votes > voters/2
}

// RequestPreVote implements raft.WithPreVote.
func (h *heartbeats) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	t, ok := h.Transport.(raft.WithPreVote)
	if !ok {
		return raft.ErrUnsupportedProtocol
	}
	return t.RequestPreVote(id, target, args, resp)
}

// Close implements raft.WithClose.
func (h *heartbeats) Close() error {
	if c, ok := h.Transport.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// Contact returns when another server last confirmed a heartbeat or entries of this one; zero for never.
func (s *Store) Contact(id string) time.Time {
	s.heartbeats.mu.Lock()
	defer s.heartbeats.mu.Unlock()
	return s.heartbeats.lastConfirmed[raft.ServerID(id)].answered
}
