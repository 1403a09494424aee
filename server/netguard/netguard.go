// Package netguard decides which addresses a server may connect to on behalf of a user.
package netguard

import (
	"fmt"
	"net"
	"net/netip"

	"slipway/internal/forbidden"
	"slipway/raftstore/state"
)

// Guard keeps alert channels and git URLs away from what trusts the servers: the rack itself, and the addresses at
// which clouds hand out credentials.
type Guard struct {
	// Rack has the addresses of machines and processes.
	Rack []netip.Prefix
	// machine has the addresses of this server.
	machine []net.Addr
}

// Check returns an error if the guard refuses an address.
func (g *Guard) Check(addr netip.Addr) error {
	if class := forbidden.Classify(addr, g.machine, g.Rack); class != forbidden.Allowed {
		return fmt.Errorf("%s is %s", addr.Unmap(), class)
	}
	return nil
}

// For returns the guard that knows the addresses of a rack, and all of this machine.
func For(v *state.View) (*Guard, error) {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this server: %w", err)
	}
	g := &Guard{machine: own}
	add := func(texts ...string) {
		for _, text := range texts {
			if host, _, err := net.SplitHostPort(text); err == nil {
				text = host
			}
			if network, err := netip.ParsePrefix(text); err == nil {
				g.Rack = append(g.Rack, network)
			} else if addr, err := netip.ParseAddr(text); err == nil {
				g.Rack = append(g.Rack, netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen()))
			}
		}
	}
	for s := range v.Servers() {
		add(s.Addr, s.Registry, s.Raft, s.Gossip)
	}
	for n := range v.Nodes() {
		add(n.Addr, n.Subnet)
	}
	add(v.Rack().Network)
	if v.Rack().Network == "" { // one machine, which has chosen the network itself
		for p := range v.Processes() {
			add(p.Observed.Addr)
		}
	}
	return g, nil
}
