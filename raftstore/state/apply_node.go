package state

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/nodes"
	"slipway/raftstore/pools"
	"slipway/raftstore/state/view"
)

// registerNode stores what an agent reports about its machine. If the machine has rebooted, its processes are lost. If
// the node was down, it is ready again.
func (c *change) registerNode(cmd RegisterNode) *api.Error {
	n := cmd.Node
	if n.ID == "" || n.Name == "" {
		return api.Errorf(api.CodeInvalid, "a node must report an ID and a name")
	}
	if n.Problem != "" {
		return c.failNode(n)
	}
	if n.Capacity.CPU <= 0 || n.Capacity.Memory <= 0 {
		return api.Errorf(api.CodeInvalid, "node %q reports a capacity of %s and %s", n.Name,
			n.Capacity.CPU, n.Capacity.Memory)
	}
	if err := c.refuseRemoved(n.ID); err != nil {
		return err
	}
	subnet, full := c.Subnet(n.ID)
	if full != nil {
		return full
	}
	old, known := c.Node(n.ID)
	if n.Pool == "" && !known {
		n.Pool = c.poolOf(n.ID)
	}
	n = nodes.Registered(n, old, subnet, c.At)
	c.SaveNode(c.marked(n))
	if nodes.Rebooted(old, &n) {
		c.lose(n.ID, "node "+n.Name+" was restarted")
	}
	for _, e := range nodes.Arrival(old, &n) {
		c.Event(e[0], "", string(n.ID), e[1])
	}
	if nodes.Ends(old, &n) {
		return c.updateNode(UpdateNode{Node: n.ID, Draining: new(true)})
	}
	return nil
}

// refuseRemoved returns an error for a node that was removed from the rack.
func (c *change) refuseRemoved(id api.NodeID) *api.Error {
	gone, ok := c.Removal(id)
	if !ok {
		return nil
	}
	return api.Errorf(api.CodeDenied,
		"node %s (%s) was removed from the rack by %s on %s; to let the machine join anew, remove the data directory of its agent and start it with a join token",
		id, gone.Name, gone.By, gone.At.UTC().Format(time.DateOnly))
}

// failNode records why the agent of a node does not start, and keeps what is known of the machine. A node that runs
// nothing is down at once. On other nodes, containers may still serve requests; they are down when they have not
// responded for too long.
func (c *change) failNode(reported api.Node) *api.Error {
	if err := c.refuseRemoved(reported.ID); err != nil {
		return err
	}
	n := nodes.Unstarted(reported, c.poolOf(reported.ID), c.At)
	old, known := c.Node(n.ID)
	if known {
		n = *old
	}
	if n.Problem = view.Cut(reported.Problem); known && old.Problem == n.Problem && old.Status == api.NodeDown {
		return nil // the agent restarts in a loop
	}
	busy := false
	for p := range c.ProcessesOn(n.ID) {
		busy = busy || p.Live()
	}
	if n.Status != api.NodeDown && !busy {
		n.Status, n.Since = api.NodeDown, c.At
	}
	told := known && old.Problem == n.Problem
	c.SaveNode(c.marked(n))
	if !told {
		c.Event("node.failed", "", string(n.ID), n.Name+": "+n.Problem)
	}
	return nil
}

// marked sets Changed in a node record before it is stored, if constraints may see a difference.
func (c *change) marked(n api.Node) api.Node {
	n.Changed = c.Index()
	if old, known := c.Node(n.ID); known && old.Alike(&n) {
		n.Changed = old.Changed
	}
	return n
}

func (c *change) node(id api.NodeID) (api.Node, *api.Error) {
	if n, ok := c.Node(id); ok {
		return *n, nil
	}
	return api.Node{}, api.NotFound("node", string(id), nil)
}

func (c *change) updateNode(cmd UpdateNode) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if err := cmd.Apply(&n); err != nil {
		return err
	}
	old, _ := c.Node(n.ID)
	c.SaveNode(c.marked(n))
	if old.Draining != n.Draining {
		for p := range c.ProcessesOn(n.ID) {
			c.Changes.MarkService(p.Key()) // the rollout has other copies to replace
		}
	}
	for _, change := range nodes.Changes(old, &n) {
		c.Event(change[0], "", string(n.ID), change[1])
	}
	return nil
}

func (c *change) setNodeStatus(cmd SetNodeStatus) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if n.Status == cmd.Status {
		return nil
	}
	n.Status, n.Since = cmd.Status, c.At
	c.SaveNode(n)
	c.Event("node."+string(n.Status), "", string(n.ID), cmd.Reason)
	if n.Status == api.NodeDown {
		c.lose(n.ID, "node "+n.Name+" is down: "+cmd.Reason)
	}
	return nil
}

func (c *change) ackRoutes(cmd AckRoutes) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if n.RoutesAcked == cmd.Version && slices.Equal(n.RoutesDraining, cmd.Draining) {
		return nil
	}
	n.RoutesAcked, n.RoutesDraining = cmd.Version, slices.Clone(cmd.Draining)
	c.SaveNode(n)
	return nil
}

func (c *change) reportDisk(cmd ReportDisk) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	for _, e := range cmd.Apply(&n, c.At) {
		c.Event(e.Type, e.App, e.Object, e.Message)
	}
	c.SaveNode(n)
	return nil
}

func (c *change) refuseTwin(cmd RefuseTwin) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil || !cmd.Apply(&n, c.At) {
		return err
	}
	c.SaveNode(n)
	c.Event("node.twin_refused", "", string(n.ID),
		n.Name+": the machine "+cmd.Twin.Name+" at "+cmd.Twin.Addr+" has a copy of its data directory")
	return nil
}

// putPoolCommand stores the settings of a pool.
func (c *change) putPoolCommand(cmd PutPool) *api.Error {
	p := cmd.Pool
	if err := pools.CheckStrategy(p); err != nil {
		return err
	}
	c.SavePool(p)
	c.Event("pool.changed", "", string(p.Name), "strategy "+string(p.Strategy))
	return nil
}
