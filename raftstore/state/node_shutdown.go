package state

import (
	"slices"

	"slipway/api"
)

// ShutDownNode drains a node whose machine shuts down, until it is back. With Stop, what has not left is stopped.
type ShutDownNode struct {
	Node api.NodeID
	Stop bool
}

// Type is the name of the command in the log.
func (ShutDownNode) Type() string { return "shut_down_node" }

func (cmd ShutDownNode) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if !n.Draining {
		c.event("node.ending", "", string(n.ID), n.Name+": its machine shuts down")
		n.Draining, n.Rebooting = true, true
		c.editNode(n)
	}
	if !cmd.Stop {
		return nil
	}
	if !c.older().shutdownsLeaveNoMark() && !n.Stopping {
		n.Stopping = true
		c.editNode(n)
	}
	for _, p := range slices.Collect(c.ProcessesOn(n.ID)) {
		if p.Live() {
			c.retire(p, api.StopShutdown, "node "+n.Name+" shuts down")
		}
	}
	return nil
}

// endShutdown lets a node take processes again if it was drained for a shutdown, and is back. old is its record from
// before it registered; nil for none.
func (c *change) endShutdown(old *api.Node, n api.Node) {
	if old != nil && old.Rebooting && (old.Status == api.NodeDown || rebooted(old, &n)) {
		n.Draining, n.Rebooting = false, false
		c.editNode(n)
	}
}
