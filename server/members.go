package server

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/peers/gossip"
	"slipway/server/term"
)

const (
	// membersEvery is how often the leader checks the servers.
	membersEvery = time.Second
	// promoteAfter is how long a server must have answered before it gets a vote.
	promoteAfter = 2 * time.Second
	// removeAfter is how long a voter must have been silent before it is removed. votersFloor is how many voters must
	// still answer for that.
	removeAfter = 10 * time.Minute
	votersFloor = 3
)

// gossipMeta is what a server tells the others about itself.
type gossipMeta struct {
	Server  api.Server `json:"s"`
	Applied uint64     `json:"a"`
	// Panicked is the Unix time at which the server last recovered from a panic.
	Panicked int64 `json:"p,omitempty"`
}

// serverHealth is what the leader knows about a server that it has seen.
type serverHealth struct {
	server api.Server
	// first and last are when the server began to answer and when it last answered. target is the commit index when it
	// began to answer, applied the last index that it reported as applied.
	first, last     time.Time
	target, applied uint64
	panicked        int64 // see gossipMeta
}

// memberChange is one change of the membership.
type memberChange struct {
	kind   string // "promote", "remove"
	member raftstore.Member
}

// decideMember chooses the next change of the membership, one at a time. A server that answers and is up to date gets
// a vote. A voter that has been silent for long is removed, if enough voters still answer. It is a pure function.
func decideMember(
	members []raftstore.Peer, seen map[string]serverHealth, self string, now, leader time.Time,
) (memberChange, bool) {
	answers := func(id string) bool { return id == self || now.Sub(seen[id].last) < 3*membersEvery }
	alive := 0
	for _, m := range members {
		if m.Voter && answers(m.ID) {
			alive++
		}
	}
	for _, m := range members {
		s := seen[m.ID]
		if !m.Voter && answers(m.ID) && now.Sub(s.first) >= promoteAfter && s.applied >= s.target {
			return memberChange{"promote", m.Member}, true
		}
	}
	for _, m := range members {
		gone := leader // this leader has seen nobody before it was elected
		if s, ok := seen[m.ID]; ok && s.last.After(gone) {
			gone = s.last
		}
		if !answers(m.ID) && now.Sub(gone) >= removeAfter && alive >= votersFloor {
			return memberChange{"remove", m.Member}, true
		}
	}
	return memberChange{}, false
}

// updateHealth records which servers answer now.
func updateHealth(seen map[string]serverHealth, members []gossip.Member, committed uint64, now time.Time) {
	for _, m := range members {
		var a gossipMeta
		if json.Unmarshal(m.Meta, &a) != nil || a.Server.ID != m.ID {
			continue // it has sent nothing yet
		}
		s := seen[m.ID]
		if now.Sub(s.last) >= 3*membersEvery {
			s.first, s.target = now, committed
		}
		s.server, s.applied, s.last = a.Server, a.Applied, now
		s.panicked = a.Panicked
		seen[m.ID] = s
	}
}

// keepMembers maintains the membership while this server leads.
func (s *Server) keepMembers(ctx context.Context) error {
	if s.gossip == nil {
		return nil
	}
	tick := time.NewTicker(membersEvery)
	defer tick.Stop()
	leader, self := time.Now(), s.identity.Name().ID
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
		now := time.Now()
		s.seenMu.Lock()
		updateHealth(s.seen, s.gossip.Members(), s.store.Committed(), now)
		seen := make(map[string]serverHealth, len(s.seen))
		for id, sight := range s.seen {
			seen[id] = sight
		}
		s.seenMu.Unlock()
		members, err := s.store.Members()
		if err != nil {
			return err
		}
		if err := s.record(ctx, members, seen); err != nil {
			return err
		}
		m, ok := decideMember(members, seen, self, now, leader)
		if !ok {
			continue
		}
		if err := s.change(ctx, m); err != nil {
			s.cfg.Log.Warn("servers not changed", "change", m.kind, "server", m.member.ID, "err", err)
		}
	}
}

// record stores what servers tell about themselves, if it has changed.
func (s *Server) record(ctx context.Context, members []raftstore.Peer, seen map[string]serverHealth) error {
	v := s.store.View()
	for _, m := range members {
		sight, ok := seen[m.ID]
		known, stored := v.Server(m.ID)
		if !ok {
			continue
		}
		if stored {
			sight.server.Joined = known.Joined
			if sight.server == *known {
				continue
			}
		}
		if !sight.server.Formats.Reads(v.Format()) {
			continue // it stops when it learns the format
		}
		if sight.server.Raft != m.Addr {
			if err := s.store.Admit(raftstore.Member{ID: m.ID, Addr: sight.server.Raft}); err != nil {
				return err
			}
		}
		if err := term.Tell(ctx, s.store, s.entry(state.PutServer{Server: sight.server})); err != nil {
			return err
		}
	}
	return nil
}

// change carries out one change of the membership.
func (s *Server) change(ctx context.Context, m memberChange) error {
	s.cfg.Log.Info("servers change", "change", m.kind, "server", m.member.ID, "addr", m.member.Addr)
	if m.kind == "promote" {
		return s.store.Promote(m.member)
	}
	return s.RemoveServer(ctx, m.member.ID, s.entry(nil))
}

// RemoveServer removes a server for good: it has to join again. as has the actor and the reason.
func (s *Server) RemoveServer(ctx context.Context, id string, as state.Entry) error {
	members, err := s.store.Members()
	if err != nil {
		return err
	}
	voters := 0
	for _, m := range members {
		if m.Voter && m.ID != id {
			voters++
		}
	}
	switch {
	case !slices.ContainsFunc(members, func(m raftstore.Peer) bool { return m.ID == id }):
		return api.Errorf(api.CodeNotFound, "server %q is no member of the rack; see: slipway rack servers", id)
	case voters == 0:
		return api.Errorf(api.CodeConflict, "server %s is the only one with a vote: without it the rack could decide nothing",
			id)
	}
	if err := s.store.Remove(id); err != nil {
		return err
	}
	as.Command = state.RemoveServer{ID: id}
	return term.Tell(ctx, s.store, as)
}

// Servers describes the servers of the rack. It works only on the leader.
func (s *Server) Servers() ([]api.Server, error) {
	members, err := s.store.Members()
	if err != nil {
		return nil, err
	}
	v, leader := s.store.View(), s.leaderID()
	s.seenMu.Lock()
	defer s.seenMu.Unlock()
	var out []api.Server
	for _, m := range members {
		one := api.Server{ID: m.ID, Raft: m.Addr}
		if known, ok := v.Server(m.ID); ok {
			one = *known
		}
		one.Voter, one.Leader, one.Status = m.Voter, m.ID == leader, "silent"
		if s, ok := s.seen[m.ID]; ok {
			one.Contact = s.last
		}
		// Gossip also arrives by way of other servers, so it does not prove that the log reaches this one.
		if replicated := s.store.Contact(m.ID); !one.Leader && replicated.Before(one.Contact) {
			one.Contact = replicated
		}
		if one.Leader || time.Since(one.Contact) < 3*membersEvery {
			one.Status = "alive"
		}
		out = append(out, one)
	}
	return out, nil
}

// openGossip starts the gossip with the other servers; s.gossip stays nil in a rack of one.
func (s *Server) openGossip() (err error) {
	if s.cfg.GossipAddr == "" {
		return nil
	}
	key, err := hex.DecodeString(s.keyring.Digest([]byte("gossip")))
	if err != nil {
		return fmt.Errorf("key of the gossip: %w", err)
	}
	id := s.identity.Name().ID
	s.gossip, err = gossip.Open(gossip.Config{
		ID: id, Addr: s.cfg.GossipAddr, Key: key, Admits: s.mayBeServer, Listen: s.cfg.listenGossip, Log: s.cfg.Log,
		Meta: func() []byte {
			meta := gossipMeta{Server: s.cfg.serverRecord(id), Applied: s.store.Applied(), Panicked: s.lastPanic()}
			doc, err := json.Marshal(meta)
			if err != nil {
				s.cfg.Log.Error("gossip metadata of this server not updated", "err", err)
			}
			return doc
		},
		Others: func() []string {
			var out []string
			for o := range s.store.View().Servers() {
				if o.ID != id && o.Gossip != "" {
					out = append(out, o.Gossip)
				}
			}
			if len(out) > 0 {
				return out
			}
			members, _ := s.store.Members() // there are none while the store closes
			for _, m := range members {
				out = append(out, m.Addr)
			}
			return gossip.AddressesOf(out, s.cfg.GossipAddr)
		},
	})
	return err
}
