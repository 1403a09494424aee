package displace

import (
	"time"

	"slipway/api"
	"slipway/server/steps"
	"slipway/server/steps/liveness"
)

// patience is how long a silent node keeps the work that may be going on there. It outlasts a network cut of 30
// seconds, and the time that the agent then needs to reconnect.
const patience = 45 * time.Second

// reachedPatience is how long work that would not be repeated is kept on a silent node that other nodes still reach.
const reachedPatience = 15 * time.Minute

// silent handles the processes of a node that is unreachable or down.
func (p *pass) silent(n *api.Node) {
	var moving, lost []*api.Process
	for q := range p.v.ProcessesOn(n.ID) {
		switch {
		case q.HoldsSlot() && p.v.Movable(q):
			if p.overdue(n) {
				moving = append(moving, q)
			}
		case p.isLost(n, q):
			lost = append(lost, q)
		}
	}
	reason := "node " + n.Name + " is " + string(n.Status)
	p.displace(moving, api.StopNodeFault, reason)
	p.lose(n, lost, reason)
}

// overdue reports whether the rack has waited long enough to start the work of a node elsewhere.
func (p *pass) overdue(n *api.Node) bool {
	at, ok := p.brake().Until(n.Outage)
	return ok && p.reached(steps.Later(at, p.in.Past(n.Outage.Since).Add(patience)))
}

// silentFor reports whether this leader has not heard a node for some time.
func (p *pass) silentFor(n *api.Node, d time.Duration) bool {
	return p.reached(silentSince(p.in, n).Add(d))
}

// silentSince does not count the time of an earlier leader, whose clock may differ.
func silentSince(in steps.Input, n *api.Node) time.Time {
	return steps.Later(in.Listening(), in.Past(n.Outage.Since))
}

// isLost reports whether to give up a process of a silent node now.
func (p *pass) isLost(n *api.Node, q *api.Process) bool {
	down := n.Status == api.NodeDown
	switch {
	case q.Kind == api.KindPurge: // it waits for the node
		return false
	case n.Outdated() && (p.v.Exclusive(q) || q.Kind == api.KindService && q.Desired == api.DesiredRun):
		return false // its agent may have no leases, and cannot be told to stop the process when it returns
	case p.v.Exclusive(q):
		return p.leaseEnded(n, q)
	case q.Desired >= api.DesiredStop, q.Desired == api.DesiredDrain && down:
		return down || p.overdue(n) || p.silentFor(n, liveness.HoldMax)
	case q.Kind == api.KindService:
		return (down || p.overdue(n)) && p.mayFailOver(q)
	case q.Kind == api.KindStandby: // it may still be taking commits, see package standbys
		return false
	case q.Helps() && down: // the leader's connection to it has ended
		return true
	}
	if wait := p.longerPatience(q, down); wait > 0 && !p.reached(p.in.Past(n.Outage.Since).Add(wait)) {
		return false
	}
	return p.overdue(n) || p.silentFor(n, liveness.HoldMax)
}

// longerPatience returns how long to wait for the node of a process that has started, if giving the process up would
// only discard its work, or if its job says so. It is 0 for other processes.
func (p *pass) longerPatience(q *api.Process, down bool) time.Duration {
	if q.Run == nil || q.Desired != api.DesiredRun || q.Observed.Started.IsZero() {
		return 0
	}
	j, isTask := p.v.Job(q.Job())
	switch {
	case isTask && (j.Spec.LostAfter > 0 || !j.Spec.AtMostOnce):
		return j.Spec.LostAfter
	case q.Helps(), q.Run.Hook != "", q.Run.Author == "rack" && q.Kind == api.KindRun: // the rack waits for these
		return 0
	case down, q.Run.Attached: // its node stops an attached one when the user has been away for a minute
		return liveness.HoldMax
	}
	return reachedPatience
}
