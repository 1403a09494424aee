package peers

import (
	"net/netip"
	"time"

	"slipway/api"
)

// Standing is how far a router can use a target. Later values are worse.
type Standing int32

const (
	// Reached means that nothing is known against the target.
	Reached Standing = iota
	// Unreached means that its node does not answer. It gets new clients only if its service has no better target.
	Unreached
	// Lost means that this has lasted longer than a short cut, so UDP sessions move to other targets too.
	Lost
	// Gone means that its address may belong to another process. It gets nothing.
	Gone
)

// An unreached node's targets are Lost after lostAfter, and Gone after goneAfter. The latter is shorter than the time
// for which a node lets a free address rest, see package network.
const lostAfter, goneAfter = 6 * time.Second, 9 * time.Minute

// View is what a router knows about the nodes at one moment. It is immutable. In the zero value, all is Reached.
type View struct {
	subnet netip.Prefix
	own    holders
	nodes  map[netip.Prefix]nodeView // only those with something to say
}

type nodeView struct {
	standing Standing
	holders  holders // nil unless the node has a newer table
	unheard  bool    // it has not answered since the router started
}

// Of returns the standing of the process at an address. If the process is "", any process there will do.
func (v View) Of(process api.ProcessID, addr netip.Addr) Standing {
	other := func(holder uint32) bool { return process != "" && holder != fingerprint(process) }
	if holder, held := v.own[addr]; held && other(holder) {
		return Gone
	}
	n := v.nodes[v.Subnet(addr)]
	if holder, held := n.holders[addr]; n.holders != nil && (!held || other(holder)) {
		return Gone
	}
	return n.standing
}

// Subnet returns the subnet of the node that has an address.
func (v View) Subnet(addr netip.Addr) netip.Prefix { return subnetOf(addr, v.subnet) }

// Confirms reports whether a target is Reached, and there is also evidence for that.
func (v View) Confirms(process api.ProcessID, addr netip.Addr) bool {
	if _, held := v.own[addr]; v.own != nil && v.subnet.Contains(addr) && !held {
		return false
	}
	return v.Of(process, addr) == Reached && !v.nodes[v.Subnet(addr)].unheard
}

func (p *peer) standing(now time.Time) Standing {
	switch {
	case p.unreached() && p.spoke && now.Sub(p.lost) >= goneAfter:
		return Gone
	case p.unreached() && now.Sub(p.lost) >= lostAfter:
		return Lost
	case p.unreached(), now.Sub(p.frozen) < frozenFor:
		return Unreached
	}
	return Reached
}

func (w *watch) view(now time.Time) View {
	v := View{subnet: w.rack.Subnet, own: w.own, nodes: map[netip.Prefix]nodeView{}}
	for _, p := range w.peers {
		n := nodeView{standing: p.standing(now), unheard: w.booting && p.heard.IsZero()}
		if p.last.version > w.version { // otherwise this router may know processes that have started since the answer
			n.holders = p.last.holders
		}
		if n.standing != Reached || n.holders != nil || n.unheard {
			v.nodes[p.Subnet] = n
		}
	}
	return v
}

// verdict returns what the agent must know, without a revision.
func (w *watch) verdict(now time.Time) Verdict {
	v := Verdict{Outdated: w.outdated(now)}
	for _, p := range w.peers {
		switch {
		case p.standing(now) != Reached:
			v.Unreached = append(v.Unreached, p.Subnet)
		case p.Silent && p.vouched:
			v.Reaches = append(v.Reaches, p.Node)
		}
	}
	return v
}
