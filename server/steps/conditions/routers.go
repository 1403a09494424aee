package conditions

import (
	"time"

	"slipway/api"
	"slipway/internal/condition"
)

// lateAfter is how long a router may take to acknowledge a route table.
const lateAfter = 20 * time.Second

// owedTable is the oldest table that a router has not acknowledged. A router that keeps up with a busy rack may never
// have the newest one.
type owedTable struct {
	version uint64
	since   time.Time
}

// routers sums up the routers of ready nodes.
type routers struct {
	count  int
	newest uint64 // that any of them has acknowledged
}

func (r *routers) add(n *api.Node) {
	if n.Router && n.Status == api.NodeReady {
		r.count++
		r.newest = max(r.newest, n.RoutesAcked)
	}
}

// lateRouter finds a router that lacks a table which another router has had for a while.
func (p *pass) lateRouter(n *api.Node, owed owedTable) *api.NodeCondition {
	expected := p.v.RoutesVersion()
	if p.routers.count > 1 {
		expected = min(expected, p.routers.newest)
	}
	if !n.Router || n.Status != api.NodeReady || n.RoutesAcked >= expected {
		return nil
	}
	caughtUp := owed.version > 0 && n.RoutesAcked >= owed.version
	if owed.version == 0 || caughtUp || owed.since.After(p.in.Now) {
		owed = owedTable{version: expected, since: p.in.Now}
	}
	p.owed[n.ID] = owed
	stillLate := !caughtUp && condition.Find(n.Conditions, api.NodeRouter, condition.Late) != nil
	if !stillLate && !p.reached(owed.since.Add(lateAfter)) {
		return nil
	}
	return &api.NodeCondition{Part: api.NodeRouter, Reason: condition.Late, Effect: api.NodeEffectAvoid,
		Message: "it has not accepted a new route table within " + lateAfter.String()}
}
