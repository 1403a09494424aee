package conditions

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/raftstore/state"
)

// retestMax is how long the other nodes need to notice that a node is back.
const retestMax = 20 * time.Second

// paths has the broken paths between ready nodes, by each of their ends.
type paths map[api.NodeID]*pathEnd

type pathEnd struct {
	partners map[api.NodeID]bool // the other ends, whichever of the two has reported the path
	accusers []api.NodeID        // the nodes that report that they do not reach this one
	example  string
}

func (all *paths) add(v *state.View, from *api.Node) {
	if from.Paths == nil || from.Status != api.NodeReady || condition.IsConnecting(from) {
		return
	}
	for _, broken := range from.Paths.Broken {
		to, ok := v.Node(broken.To)
		if !ok || to.Status != api.NodeReady || condition.IsConnecting(to) {
			continue
		}
		text := broken.Describe(from, to)
		all.link(from.ID, to.ID, text)
		end := all.link(to.ID, from.ID, text)
		end.accusers = append(end.accusers, from.ID)
	}
}

func (all *paths) link(node, partner api.NodeID, example string) *pathEnd {
	if *all == nil {
		*all = paths{}
	}
	end := (*all)[node]
	if end == nil {
		end = &pathEnd{partners: map[api.NodeID]bool{}, example: example}
		(*all)[node] = end
	}
	end.partners[partner] = true
	return end
}

// blames reports whether at least two nodes that are better connected than a node do not reach it. A node that is cut
// off accuses everybody else, so its own word does not count.
func (all paths) blames(node api.NodeID) bool {
	witnesses := 0
	for _, accuser := range all[node].accusers {
		if len(all[accuser].partners) < len(all[node].partners) {
			witnesses++
		}
	}
	return witnesses >= 2
}

// brokenPaths finds a node that others do not reach. If it is unclear which end is at fault, the condition has no
// effect: copies might move to the wrong end.
func (p *pass) brokenPaths(n *api.Node) *api.NodeCondition {
	end := p.paths[n.ID]
	if end == nil {
		return nil
	}
	if condition.Find(n.Conditions, api.NodeNetwork, condition.Broken) == nil && !p.reached(n.Since.Add(retestMax)) {
		return nil
	}
	if !slices.ContainsFunc(end.accusers, p.hasRetested) {
		return nil
	}
	c := &api.NodeCondition{Part: api.NodeNetwork, Reason: condition.Broken, Message: end.example}
	switch {
	case p.paths.blames(n.ID) && p.hasIrreplaceable(n):
		c.Effect = api.NodeEffectAvoid
	case p.paths.blames(n.ID):
		c.Effect = api.NodeEffectEvacuate
	case !slices.ContainsFunc(end.accusers, func(accuser api.NodeID) bool { return !p.paths.blames(accuser) }):
		return nil
	}
	return c
}

// hasRetested reports whether a node's report is newer than its last outage, in which it may have reached nobody.
func (p *pass) hasRetested(node api.NodeID) bool {
	n, ok := p.v.Node(node)
	return ok && (len(n.Outages) == 0 || p.reached(n.Since.Add(retestMax)))
}

// hasIrreplaceable reports whether a node has a database, or a service's only copy, that cannot move. If other nodes do
// not reach the node, only its own router and the copies on it can use that process. So those copies must keep their
// place, and the router its visitors.
func (p *pass) hasIrreplaceable(n *api.Node) bool {
	for q := range p.v.ProcessesOn(n.ID) {
		spec, ok := p.v.Spec(q.Release, q.Service)
		if !ok || q.Kind != api.KindService && spec.Resource == "" || !q.HoldsSlot() || spec.Agent {
			continue
		}
		if spec.Resource != "" && spec.Pinned() || p.isBound(n, spec) && !p.hasCopyElsewhere(q) {
			return true
		}
	}
	return false
}

// isBound reports whether a volume or its constraints keep a service's copy on a node.
func (p *pass) isBound(n *api.Node, spec *api.ServiceSpec) bool {
	if spec.Pinned() {
		return true
	}
	for other := range p.v.Nodes() {
		if other.ID != n.ID && spec.Suits(other) && other.Runs(spec.Platforms) {
			return false
		}
	}
	return true
}

func (p *pass) hasCopyElsewhere(q *api.Process) bool {
	for other := range p.v.LiveOf(q.Key()) {
		if other.HoldsSlot() && other.Node != "" && other.Node != q.Node {
			return true
		}
	}
	return false
}
