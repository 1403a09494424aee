package view

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"
	"reflect"

	"slipway/api"
	"slipway/raftstore/nodes"
	"slipway/raftstore/pools"
)

// Servers returns the servers on record, by ID.
func (v *View) Servers() iter.Seq[*api.Server] { return v.servers.Values("") }

// Server returns a server on record.
func (v *View) Server(id string) (*api.Server, bool) { return v.servers.Get(id) }

// nodeBits is the prefix length of a node's subnet: 253 processes and the gateway.
const nodeBits = 24

// Subnet returns the subnet of a node: the one it has, or the first free one. In a rack without a network, nodes
// choose their own.
func (c *Change) Subnet(id api.NodeID) (string, *api.Error) {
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
		if _, taken := c.subnets.Get(p.String()); !taken {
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

// Registered reports whether the record of a node already matches what it reports, so that RegisterNode would change
// nothing.
func (v *View) Registered(n api.Node) bool {
	old, known := v.Node(n.ID)
	if !known || n.Problem != "" || old.Status != api.NodeReady || !v.inNetwork(old.Subnet) {
		return false
	}
	now := nodes.Registered(n, old, old.Subnet, old.Since)
	now.Changed = old.Changed
	if v.Format() < formatProofs {
		now.ProofHash = old.ProofHash // the log would leave it out
	}
	return reflect.DeepEqual(now, *old)
}

// formatProofs is the first format in which nodes have a ProofHash.
const formatProofs = 12

// removalsMax is how many removed machines are remembered. The oldest are forgotten first.
const removalsMax = 1000

// Remember records that a machine was removed.
func (c *Change) Remember(key, name string) {
	put(c, &c.removed, key, &nodes.Removal{Name: name, By: c.Actor, At: c.At})
	if c.removed.Len() > removalsMax {
		drop(c, &c.removed, nodes.Oldest(c.removed.All("")))
	}
}

// Removal returns the record of the removal of a node.
func (v *View) Removal(node api.NodeID) (*nodes.Removal, bool) { return v.removed.Get(string(node)) }

// Removed reports whether a node was removed.
func (v *View) Removed(node api.NodeID) bool {
	_, ok := v.removed.Get(string(node))
	return ok
}

// Fleets iterates over the pools that have a provider, or had one, by name.
func (v *View) Fleets() iter.Seq[*pools.Fleet] { return v.fleets.Values("") }

// Fleet returns what the rack adds and removes of a pool by itself.
func (v *View) Fleet(pool api.PoolName) (*pools.Fleet, bool) { return v.fleets.Get(string(pool)) }

// Format returns the format of the rack.
func (v *View) Format() uint32 { return v.format }

// ServersBehind returns the names of the servers on record that do not read a format.
func (v *View) ServersBehind(format uint32) (names []string) {
	for s := range v.Servers() {
		if !s.Formats.Reads(format) {
			names = append(names, fmt.Sprintf("%s (%s)", s.Called(), cmp.Or(s.Version, "version not told")))
		}
	}
	return names
}
