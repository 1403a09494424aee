package state

import (
	"iter"
	"reflect"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// RegisterNode stores what an agent reports about its machine, and keeps the fields that operators own. If BootID
// is new, all processes of the node are lost, except for the copies in Revived, which it has restarted by itself.
type RegisterNode struct {
	Node    api.Node
	Revived []api.ProcessID `json:",omitempty" since:"14"`
}

// SetNodeStatus records that a node stopped responding or came back. With NodeDown, its live processes are lost.
type SetNodeStatus struct {
	Node   api.NodeID
	Status api.NodeStatus
	Reason string
}

// Type names of the commands in the log.
func (RegisterNode) Type() string  { return "register_node" }
func (SetNodeStatus) Type() string { return "set_node_status" }

// Node returns a node.
func (v *View) Node(id api.NodeID) (*api.Node, bool) { return v.nodeByID.Get(string(id)) }

// Nodes iterates over all nodes.
func (v *View) Nodes() iter.Seq[*api.Node] { return table.Values(v.nodes, "") }

// Registered reports whether the record of a node already matches what it reports, so that RegisterNode would change
// nothing.
func (v *View) Registered(n api.Node) bool {
	old, known := v.Node(n.ID)
	if !known || n.Problem != "" || old.Status != api.NodeReady || !v.inNetwork(old.Subnet) {
		return false
	}
	now := registeredNode(n, old, old.Subnet, old.Since)
	now.Changed = old.Changed
	if v.older().nodesHaveNoProof() {
		now.ProofHash = old.ProofHash // the log would leave it out
	}
	return reflect.DeepEqual(now, *old)
}

// saveNode stores a node.
func (c *change) saveNode(n api.Node) {
	if old, ok := c.Node(n.ID); ok && old.Subnet != n.Subnet {
		c.freeSubnet(old)
	}
	if n.Subnet != "" {
		put(c, &c.subnets, n.Subnet, string(n.ID))
	}
	put(c, &c.nodes, string(n.ID), &n)
	c.nodeByID.Put(c.tx, string(n.ID), &n)
	c.changes.node(n.ID)
}

// eraseNode removes a node, with the report about its certificate.
func (c *change) eraseNode(n *api.Node) {
	drop(c, &c.nodes, string(n.ID))
	c.nodeByID.Delete(c.tx, string(n.ID))
	c.freeSubnet(n)
	drop(c, &c.holdings, "node/"+string(n.ID))
	c.changes.node(n.ID)
}

// apply stores what an agent reports about its machine. If the machine has rebooted, its processes are lost. If
// the node was down, it is ready again.
func (cmd RegisterNode) apply(c *change) *api.Error {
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
	if err := c.checkIsolates(&n); err != nil {
		return err
	}
	if err := c.checkEncrypts(&n); err != nil {
		return err
	}
	if err := c.checkNodeUsers(&n); err != nil {
		return err
	}
	subnet, full := c.subnet(n.ID)
	if full != nil {
		return full
	}
	old, known := c.Node(n.ID)
	if n.Pool == "" && !known {
		n.Pool = c.poolOf(n.ID)
	}
	n = registeredNode(n, old, subnet, c.at)
	c.awaitConnection(old, &n)
	c.saveNode(c.marked(n))
	if (!known || old.Addr != n.Addr) && c.listsNodes() {
		c.changeTable()
	}
	if rebooted(old, &n) {
		c.lose(n.ID, "node "+n.Name+" was restarted", cmd.Revived...)
	}
	c.noteNewStore(old, &n)
	if known && old.Outage != nil {
		c.endOutage(&n)
	}
	for _, e := range nodeArrival(old, &n) {
		c.event(e[0], "", string(n.ID), e[1])
	}
	c.endShutdown(old, n)
	if nodeEnds(old, &n) {
		return UpdateNode{Node: n.ID, Draining: new(true)}.apply(c)
	}
	return nil
}

// failNode records why the agent of a node does not start, and keeps what is known of the machine. A node that runs
// nothing is down at once. On other nodes, containers may still serve requests; they are down when they have not
// responded for too long.
func (c *change) failNode(reported api.Node) *api.Error {
	if err := c.refuseRemoved(reported.ID); err != nil {
		return err
	}
	n := unstarted(reported, c.poolOf(reported.ID), c.at)
	old, known := c.Node(n.ID)
	if known {
		n = *old
	}
	if n.Problem = cutMessage(reported.Problem); known && old.Problem == n.Problem && old.Status == api.NodeDown {
		return nil // the agent restarts in a loop
	}
	busy := false
	for p := range c.ProcessesOn(n.ID) {
		busy = busy || p.Live()
	}
	if n.Status != api.NodeDown && !busy {
		n.Status, n.Since = api.NodeDown, c.at
	}
	told := known && old.Problem == n.Problem
	c.saveNode(c.marked(n))
	if !told {
		c.event("node.failed", "", string(n.ID), n.Name+": "+n.Problem)
	}
	c.advanceEncryption()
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

func (cmd SetNodeStatus) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	silent := n.Outage != nil
	if n.Status == cmd.Status && !silent {
		return nil
	}
	n.Status, n.Since = cmd.Status, c.at
	n.Outage = nil
	c.saveNode(n)
	c.event("node."+string(n.Status), "", string(n.ID), cmd.Reason)
	if n.Status == api.NodeDown {
		c.lose(n.ID, "node "+n.Name+" is down: "+cmd.Reason)
		c.advanceEncryption()
	} else if silent {
		c.endOutage(&n)
	}
	return nil
}

// registeredNode returns the record of a node that registers. old is its previous record; nil for none.
func registeredNode(n api.Node, old *api.Node, subnet string, at time.Time) api.Node {
	n.Status, n.Since, n.Subnet, n.Rebooting = api.NodeReady, at, subnet, old != nil && old.Rebooting
	n.Stopping = false // an agent that still shuts down says so again
	n.Conditions, n.Outage, n.Outages, n.DrainDeadline = nil, nil, nil, time.Time{}
	if old != nil {
		n.Conditions, n.Outages = old.Conditions, old.Outages
		n.Unowned, n.LastRepair = old.Unowned, old.LastRepair
		n.Pool, n.Labels = old.Pool, old.Labels
		n.Cordoned, n.Draining, n.DrainDeadline = old.Cordoned, old.Draining, old.DrainDeadline
		n.RoutesAcked, n.RoutesDraining = old.RoutesAcked, old.RoutesDraining
		n.Disk, n.Twins, n.WireGuard, n.Paths = old.Disk, old.Twins, old.WireGuard, old.Paths
		if !rebooted(old, &n) {
			n.Edge = old.Edge
		}
		if old.Status == n.Status {
			n.Since = old.Since
		}
	}
	if n.Pool == "" {
		n.Pool = api.DefaultPool
	}
	return n
}

// rebooted reports whether the machine of a node has started anew. old is its previous record; nil for none.
func rebooted(old, n *api.Node) bool { return old != nil && old.BootID != "" && old.BootID != n.BootID }

// nodeEnds reports whether there is a new reason why the machine of a node ends soon.
func nodeEnds(old, n *api.Node) bool { return n.Ending != "" && (old == nil || old.Ending != n.Ending) }

// nodeArrival describes what is new about a node that registers, each as the type and message of an event.
func nodeArrival(old, n *api.Node) (out [][2]string) {
	switch {
	case old == nil, old.BootID == "" && n.BootID != "": // at most its problem was known
		out = append(out, [2]string{"node.joined", n.Name})
	case rebooted(old, n):
		out = append(out, [2]string{"node.rebooted", n.Name})
	case old.Status != n.Status:
		out = append(out, [2]string{"node.ready", n.Name})
	}
	if nodeEnds(old, n) {
		out = append(out, [2]string{"node.ending", n.Name + ": " + n.Ending})
	}
	return out
}

// unstarted returns the record of a node of which only the reason is known why its agent does not start.
func unstarted(reported api.Node, pool api.PoolName, at time.Time) api.Node {
	return api.Node{
		ID: reported.ID, Name: reported.Name, Addr: reported.Addr, Version: reported.Version, BootID: reported.BootID,
		Pool: pool, Status: api.NodeDown, Since: at,
	}
}

// NodeBehind returns a node whose router serves an older version of the route table, or nil.
func NodeBehind(all iter.Seq[*api.Node], version uint64) *api.Node {
	for n := range all {
		if n.Router && n.Status == api.NodeReady && n.RoutesAcked < version {
			return n
		}
	}
	return nil
}
