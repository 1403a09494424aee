package rollout

import (
	"slipway/api"
	"slipway/server/steps"
)

// worthKeeping reports whether a copy counts towards the minimum that must stay until successors are ready. A busy one
// does, unless it belongs to a superseded release that was never proved.
func (p *pass) worthKeeping(q *api.Process) bool {
	if q.Ready {
		return true
	}
	return steps.Busy(p.v, q) &&
		(p.v.TargetRelease(p.app) == p.app.Release || p.v.SameProcesses(q.Release, p.app.Release, q.Service))
}

// worth ranks copies that are to be replaced. The lowest is stopped first.
func (p *pass) worth(q *api.Process) int {
	switch {
	case q.Ready:
		return 3
	case p.worthKeeping(q):
		return 2
	case q.InService():
		return 1
	}
	return 0
}

// sharesOverload reports whether a new copy is busy while an old one is too, which says nothing against the new
// release. The excuse ends bootMax after the copy was created.
func (p *pass) sharesOverload(q *api.Process) bool {
	until := p.in.Since(q.Created).Add(bootMax)
	if !steps.Busy(p.v, q) || !p.in.Now.Before(until) {
		return false
	}
	for other := range p.v.LiveOf(q.Key()) {
		if other.Release != q.Release && steps.Busy(p.v, other) {
			p.wake = steps.Sooner(p.wake, until)
			return true
		}
	}
	return false
}
