package balancers

import (
	"net/netip"
	"slices"

	"slipway/agent/router/peers"
	"slipway/api"
)

// The ranks of targets for a new client. The lowest one wins.
const (
	rankGood = iota
	rankSuspected
	rankUnreached
	rankNever
)

func (t *target) rank() int {
	switch standing := peers.Standing(t.standing.Load()); {
	case standing == peers.Gone:
		return rankNever
	case standing != peers.Reached:
		return rankUnreached
	case t.suspected():
		return rankSuspected
	}
	return rankGood
}

// Mark gives each target its standing. TCP connections go on, because they can only ever reach their own process. UDP
// sessions end if their address may belong to another process, or if their node is lost and another one can take them.
func (s *Set) Mark(standing func(api.ProcessID, netip.Addr) peers.Standing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, p := range s.ports {
		all := p.now.Load().targets
		for _, t := range all {
			t.standing.Store(int32(standing(t.id.process, t.id.addr.Addr())))
		}
		limit := peers.Gone
		if slices.ContainsFunc(all, func(t *target) bool { return t.rank() < rankUnreached }) {
			limit = peers.Lost
		}
		for _, t := range all {
			if id.protocol == api.UDP && peers.Standing(t.standing.Load()) >= limit {
				t.closeAll()
			}
		}
	}
}

// Suspects returns the addresses to which a connection has just failed.
func (s *Set) Suspects() (addrs []netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.ports {
		for _, t := range p.now.Load().targets {
			if t.suspected() {
				addrs = append(addrs, t.id.addr.Addr())
			}
		}
	}
	return addrs
}
