package state

import (
	"slices"
	"time"

	"slipway/api"
)

// MarkSilent records that a node is unreachable or down. Unlike SetNodeStatus, it keeps the node's processes, which may
// still run. From is the status that the leader saw: a node that has just returned is not marked as down.
type MarkSilent struct {
	Node     api.NodeID
	From, To api.NodeStatus
	Reason   string
}

// LoseProcesses gives up processes whose node cannot report their end. Since is the Since of the node, so the command
// is rejected if the node has returned.
type LoseProcesses struct {
	Node      api.NodeID
	Since     time.Time
	Processes []api.ProcessID
	Reason    string
}

// Type names of the commands in the log.
func (MarkSilent) Type() string    { return "mark_silent" }
func (LoseProcesses) Type() string { return "lose_processes" }

// outagesKept is how many outages a node remembers.
const outagesKept = 4

func (cmd MarkSilent) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if n.Status != cmd.From || cmd.To != api.NodeUnreachable && cmd.To != api.NodeDown {
		return api.Errorf(api.CodeConflict, "node %s is %s, and cannot go from %s to %s", n.Name, n.Status, cmd.From, cmd.To)
	}
	if n.Outage == nil {
		n.Outage = &api.NodeOutage{Since: c.at, Unleased: c.unleasedOn(n.ID)}
		n.Outages = append(slices.Clone(n.Outages[max(0, len(n.Outages)-outagesKept+1):]), c.at)
	}
	n.Status, n.Since = cmd.To, c.at
	c.saveNode(n)
	c.event("node."+string(n.Status), "", string(n.ID), cmd.Reason)
	for _, p := range slices.Collect(c.ProcessesOn(n.ID)) {
		c.changes.MarkService(p.Key())
		switch {
		case n.Status == api.NodeDown:
			c.strand(p, "node "+n.Name+" is down: "+cmd.Reason)
		case p.Stranded() && c.Movable(p):
			c.setDisplaced(p, api.DisplacedMoving)
		case p.Stranded():
			c.reinstate(p)
		}
	}
	c.advanceEncryption()
	return nil
}

// strand frees the slot of a copy whose node is down. The servers of a database with standbys are lost instead: their
// roles change now, and each must restart to take its new one.
func (c *change) strand(p *api.Process, reason string) {
	replicated := func(r *api.VolumeRecord) bool { return len(r.Standbys) > 0 }
	switch {
	case p.Kind == api.KindStandby,
		p.Kind == api.KindService && slices.ContainsFunc(c.RecordedVolumes(p.Key()), replicated):
		c.loseProcess(p.ID, reason)
	case p.Kind == api.KindService && p.Desired == api.DesiredRun:
		c.setDisplaced(p, api.DisplacedStranded)
	}
}

// endOutage gives the copies of a node that has returned their slots back. Copies that have to leave a sick node serve
// until their successors are ready. Otherwise a flapping node would cancel each attempt to replace them.
func (c *change) endOutage(n *api.Node) {
	sick := n.Conditions.With(api.NodeEffectEvacuate) != nil
	for _, p := range slices.Collect(c.ProcessesOn(n.ID)) {
		c.changes.MarkService(p.Key())
		switch {
		case p.Displaced == api.NotDisplaced:
		case sick && c.Movable(p):
			c.setDisplaced(p, api.DisplacedMoving)
		default:
			c.reinstate(p)
		}
	}
	c.resumeTasks(n)
}

func (cmd LoseProcesses) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if !n.Since.Equal(cmd.Since) {
		return api.Errorf(api.CodeConflict, "node %s has become %s in the meantime", n.Name, n.Status)
	}
	for _, id := range cmd.Processes {
		if p, ok := c.Process(id); ok && p.Live() && p.Node == n.ID {
			c.loseProcess(id, cmd.Reason)
			c.retryLost(id)
			c.strandTask(p)
		}
	}
	return nil
}

// Silent reports whether the node of a process is unreachable or down, so that its status may be out of date.
func (v *View) Silent(p *api.Process) bool {
	n, ok := v.Node(p.Node)
	return ok && n.Status != api.NodeReady
}
