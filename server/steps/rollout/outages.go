package rollout

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/liveness"
)

// impaired returns the nodes whose copies may be serving but could not be replaced there now, each with the reason.
func impaired(v *state.View) map[api.NodeID]string {
	nodes := map[api.NodeID]string{}
	for n := range v.Nodes() {
		if c := n.Conditions.With(api.NodeEffectUnusable); c != nil && n.Status == api.NodeReady {
			nodes[n.ID] = "can start nothing: " + c.Message
		} else if n.Status == api.NodeUnreachable {
			nodes[n.ID] = "is unreachable"
		}
	}
	return nodes
}

// outagesLast reports whether all unreachable nodes have been so for too long to count on their room.
func (p *pass) outagesLast() bool {
	var until time.Time
	for n := range p.v.Nodes() {
		if n.Status == api.NodeUnreachable {
			until = steps.Later(until, p.in.Past(n.Since).Add(liveness.HoldMax))
		}
	}
	if p.in.Now.Before(until) {
		p.wake = steps.Sooner(p.wake, until)
		return false
	}
	return true
}

// judged returns since when the node of a copy has been reporting on it. ok is false while the health of the copy says
// nothing about its release, because its node is silent or sick.
func (p *pass) judged(q *api.Process) (since time.Time, ok bool) {
	n, known := p.v.Node(q.Node)
	if !known || n.Status != api.NodeReady || q.Displaced != api.NotDisplaced {
		return since, false
	}
	return p.in.Past(n.Since), true
}

// awaitedNode returns a copy whose impaired node holds up the deployment of a release, or nil.
func (p *pass) awaitedNode(release api.ReleaseID) *api.Process {
	for q := range p.v.ProcessesOfApp(p.app.Name) {
		if q.HoldsSlot() && p.impaired[q.Node] != "" && (!q.Ready || !p.uses(release, q)) {
			return q
		}
	}
	return nil
}
