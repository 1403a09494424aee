package server

import (
	"net"
	"net/netip"
	"slices"

	"slipway/server/peers/gossip"
)

// mayBeServer reports whether a connection to the ports of Raft and gossip gets an answer. While all servers are there,
// only their addresses do. One that is missing may come back from any, and then has to prove who it is, as all do.
func (s *Server) mayBeServer(from net.Addr) bool {
	select {
	case <-s.ready:
	default:
		return true
	}
	caller, err := netip.ParseAddrPort(from.String())
	if err != nil || s.gossip == nil || caller.Addr().IsLoopback() {
		return true
	}
	there := s.gossip.Members()
	for one := range s.store.View().Servers() {
		if !slices.ContainsFunc(there, func(m gossip.Member) bool { return m.ID == one.ID }) {
			return true
		}
		for _, addr := range []string{one.Raft, one.Gossip} {
			if its, err := netip.ParseAddrPort(addr); err != nil || its.Addr().Unmap() == caller.Addr().Unmap() {
				return true // or it has a name
			}
		}
	}
	return s.link != nil && s.link.Knows(caller.Addr())
}

// guarded closes the connections that it does not admit, without a word.
type guarded struct {
	net.Listener
	admits func(net.Addr) bool
}

// Accept implements net.Listener.
func (g guarded) Accept() (net.Conn, error) {
	for {
		conn, err := g.Listener.Accept()
		if err != nil || g.admits(conn.RemoteAddr()) {
			return conn, err
		}
		conn.Close()
	}
}
