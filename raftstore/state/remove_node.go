package state

import (
	"slices"

	"slipway/api"
)

// removeNode removes a node. It must be down, because then its processes are lost already, or empty.
func (c *change) removeNode(cmd RemoveNode) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	live := len(slices.Collect(c.ProcessesOn(n.ID)))
	if live > 0 && n.Status != api.NodeDown {
		return api.Errorf(api.CodeConflict, "node %s has live processes, %d of them; drain it first: slipway nodes drain %s",
			n.Name, live, n.ID)
	}
	c.Event("node.removed", "", string(n.ID), n.Name)
	c.lose(n.ID, "node "+n.Name+" was removed")
	for _, p := range slices.Collect(c.ProcessesOn(n.ID)) {
		c.endPurge(p)
	}
	c.leaveVolumes(&n)
	c.EraseNode(&n)
	c.Remember(string(n.ID), n.Name)
	return nil
}
