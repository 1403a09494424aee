package api

import "net/netip"

const (
	// ownSubnetBits is the length of the prefix that a node chooses for itself if the servers give it none.
	ownSubnetBits = 20
	// addressesKept are not for new processes: those of the network, the gateway and broadcasts, and three for processes
	// that have ended, whose networks the node is still removing.
	addressesKept = 6
)

// Addresses returns how many processes can have an address on the node: 250 in a /24.
func (n *Node) Addresses() int {
	bits := ownSubnetBits
	if n.Subnet != "" {
		if p, err := netip.ParsePrefix(n.Subnet); err == nil && p.Addr().Is4() {
			bits = max(p.Bits(), 8)
		}
	}
	return max(0, 1<<(32-bits)-addressesKept)
}

// Addresses returns how many addresses of its node a process of this kind takes.
func (k Kind) Addresses() int {
	if k == KindBuild || k == KindPurge {
		return 0
	}
	return 1
}

// With returns the usage with everything that a process holds.
func (u Usage) With(p *Process) Usage {
	u.Addresses += p.Kind.Addresses()
	return u.Add(p.Ask, p.Grant)
}

// Without returns the usage without everything that a process holds.
func (u Usage) Without(p *Process) Usage {
	u.Addresses -= p.Kind.Addresses()
	return u.Sub(p.Ask, p.Grant)
}
