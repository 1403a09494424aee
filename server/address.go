package server

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// ErrMoved ends Run when the machine's address has changed. A new Server with the same Config listens on the new one.
var ErrMoved = errors.New("the address of this machine has changed")

// addressEvery is how often the only server of a rack checks its address.
const addressEvery = 5 * time.Second

// isSingle reports whether a rack has one server and at most one node. In a larger rack, the other machines would not
// find a server that moves by itself.
func isSingle(v *state.View) bool {
	nodes := 0
	for range v.Nodes() {
		if nodes++; nodes > 1 {
			return false
		}
	}
	return len(slices.Collect(v.Servers())) == 1
}

// followAddress replaces the configured address if the machine has lost it, and is the whole rack.
func (s *Server) followAddress() error {
	s.configuredHost, _, _ = net.SplitHostPort(s.cfg.GRPCAddr) // listen reports an invalid address
	if s.cfg.Locate == nil || !s.restarted {
		return nil
	}
	now := s.cfg.Locate(s.configuredHost)
	if now == s.configuredHost {
		return nil
	}
	v, err := raftstore.ReadState(raftDir(s.cfg))
	if err != nil || !isSingle(v) {
		return err
	}
	s.cfg.Log.Warn("this machine does not have its configured address", "configured", s.configuredHost, "using", now)
	for _, addr := range []*string{&s.cfg.GRPCAddr, &s.cfg.HTTPAddr, &s.cfg.RaftAddr, &s.cfg.GossipAddr} {
		if host, port, _ := net.SplitHostPort(*addr); host == s.configuredHost {
			*addr = net.JoinHostPort(now, port)
		}
	}
	return nil
}

// watchAddress returns ErrMoved when followAddress would choose another address, or nil when ctx ends.
func (s *Server) watchAddress(ctx context.Context) error {
	used, _, _ := net.SplitHostPort(s.cfg.GRPCAddr)
	for s.cfg.Locate != nil && term.Sleep(ctx, addressEvery) {
		if isSingle(s.store.View()) && s.cfg.Locate(s.configuredHost) != used {
			return ErrMoved
		}
	}
	return nil
}

// noteAddress puts a new address of the only server into Raft's configuration, which servers that join later use, and
// into its certificate.
func (s *Server) noteAddress(ctx context.Context) error {
	id := s.identity.Name().ID
	known, ok := s.store.View().Server(id)
	if !ok || known.Addr == s.cfg.GRPCAddr || s.gossip == nil || s.store.Servers() != 1 {
		return nil
	}
	if err := s.store.Admit(raftstore.Member{ID: id, Addr: s.cfg.RaftAddr}); err != nil {
		return err
	}
	if err := s.renew(ctx); err != nil {
		s.notRenewed(err)
	}
	s.repairs.Add("the server has moved from %s to %s", known.Addr, s.cfg.GRPCAddr)
	return nil
}
