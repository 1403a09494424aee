package displace

import (
	"slipway/api"
	"slipway/server/steps"
)

// draining takes the processes off a node that drains, whichever release they belong to. Copies with volumes follow
// their data (package drain), and work that ends by itself may do so until the deadline. Work that starts after the
// deadline is spared, because it is only on the node to reach its volume.
func (p *pass) draining(n *api.Node) {
	reason := "node " + n.Name + " is draining"
	overdue := !n.DrainDeadline.IsZero() && p.reached(n.DrainDeadline)
	var copies, perNode []*api.Process
	inUse := false
	for q := range p.v.ProcessesOn(n.ID) {
		spec, known := p.v.Spec(q.Release, q.Service)
		isCopy := known && q.Kind == api.KindService
		inUse = inUse || !(isCopy && spec.Agent) && q.Kind != api.KindPurge
		switch {
		case q.Desired != api.DesiredRun, isCopy && spec.Pinned():
		case isCopy && spec.Agent:
			perNode = append(perNode, q)
		case q.Kind == api.KindStandby, q.Kind == api.KindPurge, q.Helps(): // a deadline never interrupts work on data
		case overdue && (steps.StartedBy(q, n.DrainDeadline) || !known || !spec.LendsVolumes()):
			p.stop(q, api.StopShutdown, "the drain of node "+n.Name+" has reached its deadline")
		case isCopy:
			copies = append(copies, q)
		}
	}
	for _, q := range perNode {
		if !inUse || p.isOutdated(q) {
			p.stop(q, api.StopDrain, reason)
		}
	}
	for _, some := range groupBy(copies, releaseOf) {
		p.evacuate(some, reason)
	}
}

// isOutdated reports whether a deployment or a restart waits for a copy to be replaced.
func (p *pass) isOutdated(q *api.Process) bool {
	svc, ok := p.v.Service(q.Key())
	return ok && (q.Created.Before(svc.RestartAt) || len(svc.Want) > 0 && svc.Want[0].Release != q.Release)
}

// evacuate moves the copies of one service and release off a draining node. Package stops sets the pace. A copy that
// serves stops before its successor is ready only if no extra copy is allowed, or no node has room for one.
func (p *pass) evacuate(copies []*api.Process, reason string) {
	spec, _ := p.v.Spec(copies[0].Release, copies[0].Service)
	svc, ok := p.v.Service(copies[0].Key())
	if !ok {
		return
	}
	extra, _ := spec.Limits(svc.Scaled(spec.Scale).Count)
	var moving []*api.Process
	for _, q := range copies {
		switch {
		case spec.Singleton, extra == 0, !q.InService() && p.hasRoom(q), !q.HoldsSlot() && p.givesWay(svc, q):
			p.stop(q, api.StopDrain, reason)
		case q.HoldsSlot():
			moving = append(moving, q)
		}
	}
	p.displace(moving, api.StopDrain, reason)
}

// givesWay reports whether a displaced copy should stop although its successor is not ready. That is so if the copy
// does not work either, or if no node has room for the successor. Without room, one that is failing waits to recover.
func (p *pass) givesWay(svc *api.Service, q *api.Process) bool {
	if _, placed := p.v.SlotHolder(q); placed {
		return !q.Ready && !steps.Busy(p.v, q)
	}
	return q.Ready && svc.Waiting != "" && !p.hasRoom(q)
}

// hasRoom reports whether a healthy node has room for the successor of a copy.
func (p *pass) hasRoom(q *api.Process) bool { return len(p.placeable([]*api.Process{q})) > 0 }
