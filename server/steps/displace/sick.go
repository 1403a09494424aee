package displace

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// stopSlack is how long after its grace period an unusable node may take to report that a process has stopped.
const stopSlack = 15 * time.Second

// visitorsLeave is how long load balancers get to drop a node that is cut off, before its own copies leave its router.
const visitorsLeave = 20 * time.Second

// sick moves the copies of a node that answers, but has a condition. They stay unless a healthy node has room.
func (p *pass) sick(n *api.Node, c *api.NodeCondition) {
	if state.CutOff(n) && !p.reached(p.in.Past(c.Since).Add(visitorsLeave)) {
		return
	}
	reason := fmt.Sprintf("the %s of node %s has a fault: %s", c.Part, n.Name, c.Message)
	unusable := n.Conditions.With(api.NodeEffectUnusable) != nil
	var movable, lost []*api.Process
	for q := range p.v.ProcessesOn(n.ID) {
		switch {
		case q.HoldsSlot() && p.v.Movable(q):
			movable = append(movable, q)
		case q.HoldsSlot() && p.mayFailOver(q):
			p.stop(q, api.StopNodeFault, reason)
		case unusable && p.isStuck(q):
			lost = append(lost, q)
		}
	}
	for _, copies := range groupBy(movable, releaseOf) {
		p.displace(p.placeable(copies), api.StopNodeFault, reason)
	}
	p.lose(n, lost, reason)
}

// isStuck reports whether a process on an unusable node holds something up, and does no harm if it runs on.
func (p *pass) isStuck(q *api.Process) bool {
	if q.Kind == api.KindBuild {
		return true
	}
	return q.Finishing() && p.v.Movable(q) && p.reached(p.v.EndsBy(q).Add(stopSlack))
}
