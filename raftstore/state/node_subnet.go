package state

import (
	"net/netip"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// nodeBits is the prefix length of a node's subnet: 253 processes and the gateway.
const nodeBits = 24

// subnet returns the subnet of a node: the one it has, or the first free one. In a rack without a network, nodes
// choose their own.
func (c *change) subnet(id api.NodeID) (string, *api.Error) {
	network, err := netip.ParsePrefix(c.rack.Network)
	if err != nil {
		return "", nil
	}
	if known, ok := c.Node(id); ok && c.inNetwork(known.Subnet) {
		return known.Subnet, nil
	}
	p := netip.PrefixFrom(network.Masked().Addr(), nodeBits)
	if c.subnetsFrom.IsValid() && network.Contains(c.subnetsFrom.Addr()) {
		p = c.subnetsFrom
	}
	for ; network.Contains(p.Addr()); p = after(p) {
		if _, taken := table.Get(c.subnets, p.String()); !taken {
			c.subnetsFrom = p
			return p.String(), nil
		}
	}
	return "", api.Errorf(api.CodeExhausted,
		"the rack's network %s has no subnet left for node %s; remove nodes that are gone: slipway nodes remove", network, id)
}

// inNetwork reports whether a node can keep a subnet: it must belong to the rack's network, or be empty if the rack
// has none.
func (v *View) inNetwork(subnet string) bool {
	network, err := netip.ParsePrefix(v.rack.Network)
	if err != nil {
		return subnet == ""
	}
	p, err := netip.ParsePrefix(subnet)
	return err == nil && network.Contains(p.Addr())
}

// after returns the next prefix of the same size.
func after(p netip.Prefix) netip.Prefix {
	b := p.Addr().As4()
	for i := p.Bits()/8 - 1; i >= 0; i-- {
		if b[i]++; b[i] != 0 {
			break
		}
	}
	return netip.PrefixFrom(netip.AddrFrom4(b), p.Bits())
}

// freeSubnet releases the subnet of a node.
func (c *change) freeSubnet(n *api.Node) {
	if n.Subnet != "" {
		drop(c, &c.subnets, n.Subnet)
		c.subnetsFrom = netip.Prefix{}
	}
}
