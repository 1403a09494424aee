package state

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/view"
)

func (c *change) createProcess(cmd CreateProcess) *api.Error {
	p := cmd.Process
	if _, ok := c.Process(p.ID); ok {
		return api.Errorf(api.CodeConflict, "process %s exists already", p.ID)
	}
	a, err := c.app(p.App)
	if err != nil {
		return err
	}
	if a.Deleting && (p.Kind == api.KindRun || p.Kind == api.KindTimer) {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	if b, ok := c.Build(p.Build); p.Kind == api.KindBuild && (!ok || b.Status != api.BuildCreated) {
		return api.Errorf(api.CodeConflict, "build %q is not waiting for a process", p.Build)
	}
	if p.Run != nil && p.Run.Hook != "" {
		if _, ran := c.HookRun(p.Run.Deployment, p.Key(), p.Run.Hook); ran {
			return api.Errorf(api.CodeConflict, "%s of %s ran in deployment %s already", p.Run.Hook, p.Service, p.Run.Deployment)
		}
	}
	p.Created, p.Observed = c.At, api.ProcessStatus{State: api.StatePending, Health: api.HealthUnknown}
	c.SaveProcess(p)
	c.Event("process.created", p.App, string(p.ID), p.Cause)
	return nil
}

// stopProcess takes a process out of service. If routers send it requests, they stop before it ends.
func (c *change) stopProcess(cmd StopProcess) *api.Error {
	p, ok := c.Process(cmd.Process)
	if !ok {
		return api.NotFound("process", string(cmd.Process), nil)
	}
	if !p.Live() {
		return api.Errorf(api.CodeConflict, "process %s has ended already: %s", p.ID, p.Observed.State)
	}
	c.retire(p, cmd.Reason)
	return nil
}

// retire takes a process out of service. A pending one ends at once, because no node has it.
func (c *change) retire(p *api.Process, reason string) {
	if p.Desired != api.DesiredRun {
		return
	}
	next := *p
	next.Desired, next.Reason, next.DrainSince, next.Ready = api.DesiredDrain, reason, c.At, false
	if p.Node == "" {
		next.Desired = api.DesiredStop
		next.Observed.State, next.Observed.Finished, next.Observed.Message = api.StateFailed, c.At,
			"stopped before it was placed"
	}
	c.ReplaceProcess(p, &next)
	c.Event("process.retired", p.App, string(p.ID), reason)
}

// updateProcesses stores the reports of an agent.
func (c *change) updateProcesses(cmd UpdateProcesses) *api.Error {
	c.expectEvents(len(cmd.Statuses))
	for i := range cmd.Statuses {
		id, status := cmd.Statuses[i].Process, cmd.Statuses[i].Status()
		p, ok := c.Process(id)
		switch {
		case !ok:
			c.drop("process %s: unknown", id)
		case p.Node != cmd.Node:
			c.drop("process %s: is on node %q, reported by %q", id, p.Node, cmd.Node)
		case !p.Observed.State.CanMove(status.State):
			c.drop("process %s: cannot move from %s to %s", id, p.Observed.State, status.State)
		case p.Kind == api.KindPurge && status.State.Ended():
			c.endPurge(p)
		default:
			c.observe(p, status)
		}
	}
	return nil
}

func (c *change) drop(format string, args ...any) {
	c.dropped = append(c.dropped, fmt.Sprintf(format, args...))
}

// observe stores one status.
func (c *change) observe(p *api.Process, status api.ProcessStatus) {
	next := *p
	if status.Addr == "" {
		status.Addr = p.Observed.Addr
	}
	next.Observed = status
	if !next.Live() {
		next.Ready = false
	}
	c.ReplaceProcess(p, &next)
	c.noteVolumes(&p.Observed, &next)
	switch {
	case c.unheard:
	case p.Observed.State != status.State:
		c.Event("process."+status.State.String(), p.App, string(p.ID), status.Message)
	case p.Observed.Health != status.Health:
		c.Event("process."+string(status.Health), p.App, string(p.ID), status.Message)
	}
}

// lose marks the live processes of a node as lost, because the node cannot report them any more.
func (c *change) lose(node api.NodeID, reason string) {
	var lost []*api.Process
	for p := range c.ProcessesOn(node) {
		if p.Kind != api.KindPurge { // it waits for the node
			lost = append(lost, p)
		}
	}
	for _, p := range lost {
		status := p.Observed
		status.State, status.Finished, status.Message = api.StateLost, c.At, reason
		c.observe(p, status)
	}
}

func (c *change) setReady(cmd SetReady) *api.Error {
	c.expectEvents(len(cmd.Ready))
	for _, id := range cmd.Ready {
		if p, ok := c.Process(id); ok && p.Live() && p.Desired == api.DesiredRun && !p.Ready {
			c.ready(p, true, c.At)
		}
	}
	for _, id := range cmd.Unready {
		if p, ok := c.Process(id); ok && p.Ready {
			c.ready(p, false, p.ReadyAt)
		}
	}
	return nil
}

func (c *change) ready(p *api.Process, ready bool, at time.Time) {
	next := *p
	next.Ready, next.ReadyAt = ready, at
	c.ReplaceProcess(p, &next)
	switch {
	case c.unheard:
	case ready:
		c.Event("process.ready", p.App, string(p.ID), "")
	default:
		c.Event("process.unready", p.App, string(p.ID), "")
	}
}

func (c *change) setDesired(cmd SetDesired) *api.Error {
	for _, m := range cmd.Moves {
		p, ok := c.Process(m.Process)
		if !ok || !p.Live() || p.Desired >= m.Desired {
			continue
		}
		next := *p
		next.Desired, next.Ready, next.Forced = m.Desired, false, m.Forced
		if next.Reason == "" {
			next.Reason = m.Reason
		}
		if next.DrainSince.IsZero() {
			next.DrainSince = c.At
		}
		if m.Desired == api.DesiredStop {
			next.DrainedAt = c.At
		}
		c.ReplaceProcess(p, &next)
	}
	return nil
}

// applyPlan stores the parts of a plan that are still valid.
func (c *change) applyPlan(cmd ApplyPlan) *api.Error {
	c.planned = cmd.Index
	for _, s := range cmd.Stop {
		if p, ok := c.Process(s.Process); ok && p.Live() {
			c.retire(p, s.Reason)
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
			c.SaveProcess(waiting)
		}
	}
	for _, k := range sortedKeys(cmd.Waiting) {
		if s, ok := c.Service(k); ok && s.Waiting != cmd.Waiting[k] {
			waiting := *s
			waiting.Waiting = cmd.Waiting[k]
			c.SaveService(waiting)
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
	live view.Copies
	kept bool // they have volumes
}

// placeGroup stores the copies of a group that are still valid.
func (c *change) placeGroup(g *api.Group) {
	s, inForce := c.Service(g.Key)
	shared, want := placing{Group: *g, live: c.Copies(g.Key, g.Release)}, 0
	if inForce {
		shared.Key = s.Key // processes keep the strings of records, not those of the log entry
		for _, w := range s.Want {
			if w.Release == g.Release {
				want, shared.Release = w.Count, w.Release
			}
		}
	}
	_, shared.kept = c.volumeSpec(&api.Process{Kind: api.KindService, Release: g.Release, Service: g.Key.Service})
	c.expectEvents(len(g.Copies))
	c.Changes.Expect(len(g.Copies))
	for i := range g.Copies {
		cp := &g.Copies[i]
		reason := ""
		switch {
		case !inForce:
			reason = "its service is gone"
		case cp.Slot < 1 || cp.Slot > view.SlotMax:
			reason = fmt.Sprintf("slot %d is not between 1 and %d", cp.Slot, view.SlotMax)
		case shared.live.Has(cp.Slot):
			reason = fmt.Sprintf("slot %d is held by %s", cp.Slot, c.holder(g, cp.Slot))
		case shared.live.Len() >= want:
			reason = "no more copies are wanted"
		default:
			reason = c.placeCopy(&shared, cp)
		}
		if reason != "" {
			c.drop("process %s: %s", cp.ID, reason)
		}
	}
	c.SaveCopies(&shared.live)
}

// holder returns the process that holds a slot.
func (c *change) holder(g *api.Group, slot int) api.ProcessID {
	for q := range c.LiveOf(g.Key) {
		if q.Kind == api.KindService && q.Desired == api.DesiredRun && q.Release == g.Release && q.Slot == slot {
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
	n, reason := c.takes(cp.Node, api.KindService, g.Ask, cp.Grant)
	if reason != "" {
		return reason
	}
	p := &api.Process{
		ID: cp.ID, App: g.Key.App, Service: g.Key.Service, Kind: api.KindService, Release: g.Release,
		Slot: cp.Slot, Node: n.ID, Ask: g.Ask, Grant: cp.Grant, Attempt: cp.Attempt, Cause: cp.Cause, Created: c.At,
		Observed: api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown},
	}
	if g.kept {
		if reason := c.placeOnVolumes(p); reason != "" {
			return reason
		}
	}
	c.SaveCopy(&g.live, p)
	if !c.unheard {
		c.Event("process.assigned", p.App, string(p.ID), "node "+n.Name+": "+p.Cause)
	}
	return ""
}

// assign gives a pending process its node if this is still valid, or else returns the reason.
func (c *change) assign(a *api.Assign) string {
	p, ok := c.Process(a.Process)
	if !ok || p.Node != "" || !p.Live() {
		return "is placed or ended already"
	}
	return c.placeProcess(*p, a.Node, a.Grant)
}

// placeProcess puts a process on a node that has room for it, or else returns the reason.
func (c *change) placeProcess(p api.Process, node api.NodeID, grant *api.Grant) string {
	n, reason := c.takes(node, p.Kind, p.Ask, grant)
	if reason != "" {
		return reason
	}
	p.Node, p.Grant, p.Waiting = n.ID, grant, ""
	if reason := c.placeOnVolumes(&p); reason != "" {
		return reason
	}
	p.Observed = api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown}
	c.SaveProcess(p)
	c.Event("process.assigned", p.App, string(p.ID), "node "+n.Name+": "+p.Cause)
	return ""
}

// takes returns the node if it has room for a process, or else the reason.
func (c *change) takes(node api.NodeID, kind api.Kind, ask api.Amount, grant *api.Grant) (*api.Node, string) {
	n, ok := c.Node(node)
	if !ok {
		return nil, fmt.Sprintf("node %q is gone", node)
	}
	used := c.Used(node)
	switch collision := used.Collides(grant); {
	case !n.Eligible():
		return nil, fmt.Sprintf("node %q takes no new processes", node)
	case c.planned > 0 && n.Changed > c.planned:
		return nil, fmt.Sprintf("node %q has another pool, labels or attributes since", node)
	case !ask.Fits(n.Available().Sub(used.Amount)):
		return nil, fmt.Sprintf("node %q has no room any more", node)
	case c.Format() >= view.FormatApart && kind.Addresses() > 0 && used.Addresses >= n.Addresses():
		return nil, fmt.Sprintf("node %q has no free address any more", node)
	case collision != "":
		return nil, fmt.Sprintf("%s of node %q is taken", collision, node)
	}
	return n, ""
}
