package state

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
)

// ApplyPlan stores placements and stops. Index is the state that the plan was made from; 0 if it is not known.
// Parts that are no longer valid are left out and named in the result: the capacity, eligibility or wanted count
// has changed, the slot is taken, or constraints would see the node differently since Index. Stops are applied
// first, because they make room.
type ApplyPlan struct {
	Index   uint64
	Stop    []api.Stop
	Place   []api.Group
	Assign  []api.Assign
	Waiting map[api.ServiceKey]string // "" clears
	Pending map[api.ProcessID]string  // why they have no node
	// Reasons has those of the services in Waiting.
	Reasons map[api.ServiceKey]api.Reason `json:",omitempty" since:"13"`
	// Overcommit means that the processes need not fit with their full sizes, see mayOvercommit.
	Overcommit bool `json:",omitzero" since:"14"`
}

// Type is the name of the command in the log.
func (ApplyPlan) Type() string { return "apply_plan" }

// apply stores the parts of a plan that are still valid.
func (cmd ApplyPlan) apply(c *change) *api.Error {
	c.planned, c.overcommit = cmd.Index, cmd.Overcommit
	for _, s := range cmd.Stop {
		if p, ok := c.Process(s.Process); ok && p.Live() {
			c.retire(p, s.Cause, s.Reason)
		}
	}
	for i := range cmd.Place {
		c.placeGroup(&cmd.Place[i])
	}
	for i := range cmd.Assign {
		if reason := c.assign(&cmd.Assign[i]); reason != "" {
			c.drop("process %s: %s", cmd.Assign[i].Process, reason)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(cmd.Pending)) {
		if p, ok := c.Process(id); ok && p.Live() && p.Node == "" && p.Waiting != cmd.Pending[id] {
			waiting := *p
			waiting.Waiting = cmd.Pending[id]
			c.saveProcess(waiting)
		}
	}
	for _, k := range sortedKeys(cmd.Waiting) {
		if s, ok := c.Service(k); ok && s.Waiting != cmd.Waiting[k] {
			waiting := *s
			waiting.Waiting, waiting.Reason = cmd.Waiting[k], cmd.Reasons[k]
			c.saveService(waiting)
		}
	}
	return nil
}

func sortedKeys[V any](m map[api.ServiceKey]V) []api.ServiceKey {
	return slices.SortedFunc(maps.Keys(m), func(a, b api.ServiceKey) int {
		switch {
		case a.String() < b.String():
			return -1
		case a.String() > b.String():
			return 1
		}
		return 0
	})
}

// placing is what the copies of a group share.
type placing struct {
	api.Group
	live copyWriter
	kept bool           // they have volumes
	home api.ServiceKey // of these
}

// placeGroup stores the copies of a group that are still valid.
func (c *change) placeGroup(g *api.Group) {
	s, inForce := c.Service(g.Key)
	shared, want := placing{Group: *g, live: c.copies(g.Key, g.Release)}, 0
	if inForce {
		shared.Key = s.Key // processes keep the strings of records, not those of the log entry
		for _, w := range s.Want {
			if w.Release == g.Release {
				want, shared.Release = w.Count, w.Release
			}
		}
	}
	if spec, ok := c.volumeSpec(&api.Process{Kind: api.KindService, Release: g.Release, Service: g.Key.Service}); ok {
		shared.kept, shared.home = true, spec.HomeIn(g.Key.App)
	}
	c.expectEvents(len(g.Copies))
	c.changes.Expect(len(g.Copies))
	for i := range g.Copies {
		cp := &g.Copies[i]
		reason := ""
		switch {
		case !inForce:
			reason = "its service is gone"
		case cp.Slot < 1 || cp.Slot > slotMax:
			reason = fmt.Sprintf("slot %d is not between 1 and %d", cp.Slot, slotMax)
		case shared.live.has(cp.Slot):
			reason = fmt.Sprintf("slot %d is held by %s", cp.Slot, c.slotOwner(g, cp.Slot))
		case shared.live.len() >= want:
			reason = "no more copies are wanted"
		default:
			reason = c.placeCopy(&shared, cp)
		}
		if reason != "" {
			c.drop("process %s: %s", cp.ID, reason)
		}
	}
	c.saveCopies(&shared.live)
}

// slotOwner returns the process that holds a slot.
func (v *View) slotOwner(g *api.Group, slot int) api.ProcessID {
	for q := range v.LiveOf(g.Key) {
		if q.HoldsSlot() && q.Release == g.Release && q.Slot == slot {
			return q.ID
		}
	}
	return ""
}

// placeCopy stores one copy of a service if its node can take it, or else returns the reason.
func (c *change) placeCopy(g *placing, cp *api.Copy) string {
	if _, exists := c.Process(cp.ID); exists {
		return "exists already"
	}
	returns := g.kept && c.Returns(g.home, cp.Node, api.KindService)
	if n, ok := c.Node(cp.Node); ok && !g.kept { // a failed deployment may have left its files there
		returns = c.awaitsHandover(g.Key, n)
	}
	p := &api.Process{
		ID: cp.ID, App: g.Key.App, Service: g.Key.Service, Kind: api.KindService, Release: g.Release,
		Slot: cp.Slot, Ask: g.Ask, Grant: cp.Grant, Attempt: cp.Attempt, Cause: cp.Cause, Created: c.at,
		Observed: api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown},
	}
	n, reason := c.takes(cp.Node, p, cp.Grant, returns)
	if reason != "" {
		return reason
	}
	p.Node = n.ID
	if g.kept {
		if reason := c.placeOnVolumes(p); reason != "" {
			return reason
		}
	}
	c.saveCopy(&g.live, p)
	if !c.unheard {
		c.event("process.assigned", p.App, string(p.ID), "node "+n.Name+": "+p.Cause)
	}
	return ""
}

// assign gives a pending process its node if this is still valid, or else returns the reason.
func (c *change) assign(a *api.Assign) string {
	p, ok := c.Process(a.Process)
	if !ok || p.Node != "" || !p.Live() {
		return "is placed or ended already"
	}
	if p.Kind == api.KindBuild {
		if reason := c.BuildLacks(p, 0); reason != "" {
			return reason
		}
	}
	if b := c.HeldProcess(p); b != nil {
		return b.Text
	}
	return c.placeProcess(*p, a.Node, a.Grant)
}

// placeProcess puts a process on a node that has room for it, or else returns the reason.
func (c *change) placeProcess(p api.Process, node api.NodeID, grant *api.Grant) string {
	spec, described := c.Spec(p.Release, p.Service)
	returns := described && keepsVolumes(spec) && c.Returns(spec.HomeIn(p.App), node, p.Kind)
	n, reason := c.takes(node, &p, grant, returns)
	if reason != "" {
		return reason
	}
	p.Node, p.Grant, p.Waiting = n.ID, grant, ""
	if reason := c.placeOnVolumes(&p); reason != "" {
		return reason
	}
	p.Observed = api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown}
	c.saveProcess(p)
	c.event("process.assigned", p.App, string(p.ID), "node "+n.Name+": "+p.Cause)
	return ""
}

// takes returns the node if it has room for a process, or else the reason. For one that returns, the node may be
// cordoned or draining.
func (c *change) takes(node api.NodeID, p *api.Process, grant *api.Grant, returns bool) (*api.Node, string) {
	n, ok := c.Node(node)
	if !ok {
		return nil, fmt.Sprintf("node %q is gone", node)
	}
	used := c.Used(node)
	switch collision := used.Collides(grant); {
	case !eligible(n) && (!returns || n.Status != api.NodeReady):
		return nil, fmt.Sprintf("node %q takes no new processes", node)
	case c.planned > 0 && n.Changed > c.planned:
		return nil, fmt.Sprintf("node %q has another pool, labels or attributes since", node)
	case !p.Ask.Fits(n.Available().Sub(used.Amount)) && !c.mayOvercommit(n, p):
		return nil, fmt.Sprintf("node %q has no room any more", node)
	case !c.older().addressesAreUncounted() && p.Kind.Addresses() > 0 && used.Addresses >= n.Addresses():
		return nil, fmt.Sprintf("node %q has no free address any more", node)
	case collision != "":
		return nil, fmt.Sprintf("%s of node %q is taken", collision, node)
	}
	return n, ""
}
