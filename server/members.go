package server

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/peers/gossip"
	"slipway/server/steps/members"
	"slipway/server/term"
)

const (
	// membersEvery is how often the leader checks the servers.
	membersEvery = time.Second
	// promoteAfter is how long a server must have answered before it gets a vote.
	promoteAfter = 2 * time.Second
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

// promotable returns a server without a vote that answers and is up to date. It is a pure function.
func promotable(peers []raftstore.Peer, seen map[string]serverHealth, now time.Time) (raftstore.Member, bool) {
	for _, m := range peers {
		s := seen[m.ID]
		answers := now.Sub(s.last) < 3*membersEvery
		if !m.Voter && answers && now.Sub(s.first) >= promoteAfter && s.applied >= s.target {
			return m.Member, true
		}
	}
	return raftstore.Member{}, false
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
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
		now := time.Now()
		seen := s.observeServers(now)
		members, err := s.store.Members()
		if err != nil {
			return err
		}
		if err := s.record(ctx, members, seen); err != nil {
			return err
		}
		m, ok := promotable(members, seen, now)
		if !ok {
			continue
		}
		s.cfg.Log.Info("server gets a vote", "server", m.ID, "addr", m.Addr)
		if err := s.store.Promote(m); err != nil {
			s.cfg.Log.Warn("server got no vote", "server", m.ID, "err", err)
		}
	}
}

// observeServers records which servers answer now, and returns a copy of what is known about them.
func (s *Server) observeServers(now time.Time) map[string]serverHealth {
	s.seenMu.Lock()
	defer s.seenMu.Unlock()
	if s.gossip != nil {
		updateHealth(s.seen, s.gossip.Members(), s.store.Committed(), now)
	}
	return maps.Clone(s.seen)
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

// RemoveServer removes a server for good: it has to join again. as has the actor and the reason.
func (s *Server) RemoveServer(ctx context.Context, id string, force bool, as state.Entry) error {
	s.removing.Lock() // two removals that are each safe may not be safe together
	defer s.removing.Unlock()
	s.observeServers(time.Now()) // a new leader has not done that yet
	servers, err := s.Servers()
	if err != nil {
		return err
	}
	rack := members.Rack{Servers: servers}
	if !force {
		rack.Lacks = s.askLacks(ctx, servers, removeFilesMax)
		s.confirmAlive(ctx, rack.Servers)
	}
	if err := rack.MayLeave(id, force); err != nil {
		return err
	}
	if id == s.identity.Name().ID { // it could not record its own removal
		if err := s.store.Resign(); err != nil {
			return err
		}
		return api.Errorf(api.CodeNotLeader, "the server has handed over its leadership, so that it can be removed")
	}
	if err := s.store.Remove(id); err != nil {
		return err
	}
	as.Command = state.RemoveServer{ID: id}
	return term.Tell(ctx, s.store, as)
}

// confirmAlive marks the servers as silent that do not answer from now on. One that has just died is still listed as
// alive for a few seconds, and a removal that relied on its vote would leave the rack without a majority.
func (s *Server) confirmAlive(ctx context.Context, servers []api.Server) {
	const lookEvery = 20 * time.Millisecond
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, 3*membersEvery)
	defer cancel()
	for i := range servers {
		one := &servers[i]
		for one.Status == "alive" && !one.Leader && !s.store.Contact(one.ID).After(began) {
			if !term.Sleep(ctx, lookEvery) {
				one.Status = "silent"
			}
		}
	}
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
