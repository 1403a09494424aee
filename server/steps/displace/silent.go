package displace

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/lease"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/liveness"
)

// patience is how long a silent node keeps the work that may be going on there. It outlasts a network cut of 30
// seconds, and the time that the agent then needs to reconnect.
const patience = 45 * time.Second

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
	p.displace(moving, reason)
	p.lose(n, lost, reason)
}

// overdue reports whether the rack has waited long enough to start the work of a node elsewhere.
func (p *pass) overdue(n *api.Node) bool {
	at, ok := p.brake().Until(n.Outage)
	return ok && p.reached(steps.Later(at, p.in.Past(n.Outage.Since).Add(patience)))
}

// silentFor reports whether this leader has not heard a node for some time. It does not count the time of an earlier
// leader, whose clock may differ.
func (p *pass) silentFor(n *api.Node, d time.Duration) bool {
	return p.reached(steps.Later(p.in.Listening(), p.in.Past(n.Outage.Since)).Add(d))
}

// isLost reports whether to give up a process of a silent node now.
func (p *pass) isLost(n *api.Node, q *api.Process) bool {
	down := n.Status == api.NodeDown
	switch {
	case q.Kind == api.KindPurge: // it waits for the node
		return false
	case p.v.Exclusive(q) && n.Reads(state.FormatV05): // older agents have no leases
		return p.leaseEnded(n, q)
	case q.Desired == api.DesiredStop, q.Desired == api.DesiredDrain && down:
		return down || p.overdue(n) || p.silentFor(n, liveness.HoldMax)
	case q.Kind == api.KindService:
		return (down || p.overdue(n)) && p.mayFailOver(q)
	case q.Kind == api.KindStandby: // it may still be taking commits, see package standbys
		return false
	case q.Helps() && down: // the leader's connection to it has ended
		return true
	}
	return p.overdue(n) || p.silentFor(n, liveness.HoldMax)
}

// leaseEnded reports whether an exclusive process has certainly ended. One without a lease never does, so it is given
// up only if its app is deleted.
func (p *pass) leaseEnded(n *api.Node, q *api.Process) bool {
	if a, ok := p.v.App(q.App); ok && !a.Deleting && slices.Contains(n.Outage.Unleased, q.ID) {
		return false
	}
	return p.silentFor(n, lease.Wait)
}
