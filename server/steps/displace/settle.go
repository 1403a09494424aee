package displace

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// successorMax is how long a copy on a healthy node waits for its successor to become ready.
const successorMax = 10 * time.Minute

// settle ends the displacement of the copies of one service. Those that are no longer needed stop. One on a healthy
// node gets its slot back if no successor is coming.
func (p *pass) settle(copies []*api.Process) {
	slices.SortStableFunc(copies, func(a, b *api.Process) int { return cmp.Compare(p.worth(b), p.worth(a)) })
	needed := min(len(copies), p.missing(copies))
	for _, q := range copies[needed:] {
		p.cmds = append(p.cmds, state.StopProcess{Process: q.ID, Reason: "another copy has taken its place"})
	}
	for _, q := range copies[:needed] {
		if p.stays(q) {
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

// missing returns how many ready copies a service would lack without its displaced ones.
func (p *pass) missing(copies []*api.Process) int {
	first := copies[0]
	a, ok := p.v.App(first.App)
	if !ok {
		return 0
	}
	spec, ok := p.v.Spec(p.v.TargetRelease(a), first.Service)
	if !ok || spec.Agent { // they stop when their release is no longer wanted
		return len(copies)
	}
	missing := steps.Wanted(p.v, a.Name, spec).Count
	for q := range p.v.LiveOf(first.Key()) {
		if q.HoldsSlot() && q.Ready && !p.v.Silent(q) {
			missing--
		}
	}
	return max(0, missing)
}

// stays reports whether a displaced copy is on a healthy node, and its successor finds no room or does not work.
func (p *pass) stays(q *api.Process) bool {
	n, ok := p.v.Node(q.Node)
	if !ok || n.Status != api.NodeReady || n.Conditions.With(api.NodeEffectEvacuate) != nil {
		return false
	}
	for other := range p.v.LiveOf(q.Key()) {
		if other.HoldsSlot() && !other.Ready && !p.reached(p.in.Since(other.Created).Add(successorMax)) {
			return false
		}
	}
	if successor, placed := p.v.SlotHolder(q); placed {
		return !successor.Ready && (q.Ready || steps.Busy(p.v, q))
	}
	s, ok := p.v.Service(q.Key())
	return ok && s.Waiting != ""
}
