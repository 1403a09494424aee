package displace

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/stops"
)

// settle ends the displacement of the copies of one release. It asks to stop them all, the most useful first, and
// package stops keeps as many as are still needed. One on a healthy node gets its slot back if no successor is coming.
func (p *pass) settle(copies []*api.Process) {
	slices.SortStableFunc(copies, func(a, b *api.Process) int { return cmp.Compare(p.worth(b), p.worth(a)) })
	if !p.runsOnEveryNode(copies[0]) {
		for _, q := range copies {
			p.stop(q, api.StopReplaced, "another copy has taken its place")
		}
	}
	for _, q := range copies {
		if p.stays(q) { // this does nothing if the copy has just been stopped
			p.cmds = append(p.cmds, state.ReinstateCopies{Processes: []api.ProcessID{q.ID}})
		}
	}
}

// worth ranks displaced copies by how likely they are to serve.
func (p *pass) worth(q *api.Process) int {
	switch {
	case q.Ready && !p.v.Silent(q):
		return 3
	case q.Ready:
		return 2
	case q.Observed.Health == api.HealthHealthy, steps.Busy(p.v, q):
		return 1
	}
	return 0
}

// runsOnEveryNode reports whether a copy has no successor on another node. It stops when its release is no longer
// wanted.
func (p *pass) runsOnEveryNode(q *api.Process) bool {
	_, active := p.v.Service(q.Key())
	spec, ok := p.v.Spec(q.Release, q.Service)
	return active && ok && spec.Agent
}

// stays reports whether a displaced copy is on a healthy node, and its successor finds no room or does not work.
func (p *pass) stays(q *api.Process) bool {
	n, ok := p.v.Node(q.Node)
	if !ok || n.Status != api.NodeReady || n.Draining || n.Conditions.With(api.NodeEffectEvacuate) != nil {
		return false
	}
	for other := range p.v.LiveOf(q.Key()) {
		if other.HoldsSlot() && !other.Ready && !p.reached(p.in.Since(other.Created).Add(stops.SuccessorMax)) {
			return false
		}
	}
	if successor, placed := p.v.SlotHolder(q); placed {
		return !successor.Ready && (q.Ready || steps.Busy(p.v, q))
	}
	s, ok := p.v.Service(q.Key())
	return ok && s.Waiting != ""
}
