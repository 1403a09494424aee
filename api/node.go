package api

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"
)

// NodeStatus is the status of a node as the servers see it.
type NodeStatus string

// The statuses of a node.
const (
	NodeReady NodeStatus = "ready"
	// NodeUnreachable means that the leader does not hear the node, but its processes may well be serving: other nodes
	// still reach it, or so many nodes are silent that the fault is probably elsewhere.
	NodeUnreachable NodeStatus = "unreachable"
	// NodeDown means that no other node reaches it either, or that it has shut down.
	NodeDown NodeStatus = "down"
)

// Node is a machine that runs the agent. The agent reports the first part when it registers; operators and servers set
// the rest.
type Node struct {
	ID   NodeID `json:"id"`
	Name string `json:"name"` // the host name
	// Addr is the address at which routers and other nodes reach the node.
	Addr string `json:"addr"`
	// Subnet is the CIDR from which its processes get their addresses; "" if the node chose it.
	Subnet string `json:"subnet,omitempty"`
	// Capacity is what the machine has, and Reserved the part that is kept for the system.
	Capacity Amount `json:"capacity"`
	Reserved Amount `json:"reserved"`
	// Attributes can be used in constraints: "arch", "kernel", "runtime.version".
	Attributes map[string]string `json:"attributes,omitempty"`
	// Devices can be assigned to processes, in addition to processors, memory and disk.
	Devices []Device `json:"devices,omitempty"`
	Version string   `json:"version"` // of the agent
	// BootID changes when the machine restarts, which ends all processes on it.
	BootID string `json:"boot_id"`
	// Ending says why the machine ends soon, if its cloud has announced that. The node then drains.
	Ending string `json:"ending,omitempty" since:"9"`
	// ProofHash is the SHA-256 of a secret in the node's data directory, in hex. With the secret and a join token, the
	// machine can join again as this node.
	ProofHash string `json:"proof_hash,omitempty" since:"12"`

	Pool   PoolName          `json:"pool"`
	Labels map[string]string `json:"labels,omitempty"`
	// Cordoned nodes get no new processes. Draining nodes also lose their existing ones.
	Cordoned bool `json:"cordoned,omitempty"`
	Draining bool `json:"draining,omitempty"`
	// DrainDeadline is when the drain stops what has not left, except for processes with data; zero for never.
	DrainDeadline time.Time `json:"drain_deadline,omitzero" since:"15"`
	// Rebooting means that it drains only because its machine shuts down. That ends when it is back.
	Rebooting bool `json:"rebooting,omitempty" since:"13"`
	// Stopping means that its processes were stopped for a shutdown. Nothing starts there until the agent registers again.
	Stopping bool       `json:"stopping,omitempty" since:"14"`
	Status   NodeStatus `json:"status"`
	// Since is when Status last changed.
	Since time.Time `json:"since"`
	// Problem is the agent's error message if it did not start, or ended; "" once it has started. An agent that
	// reports a problem reports nothing else about its machine.
	Problem string `json:"problem,omitempty"`
	// Changed is the index of the last change to what constraints use: name, pool, labels, attributes. A plan from
	// before that index was made for different attributes, and is not valid for this node.
	Changed uint64 `json:"changed,omitempty"`
	// RoutesAcked is the newest version of the route table that the node's router serves; 0 for a node without a
	// router. RoutesDraining lists the processes that still have requests in flight there although they are no longer
	// in the table.
	RoutesAcked    uint64      `json:"routes_acked,omitempty"`
	RoutesDraining []ProcessID `json:"routes_draining,omitempty"`
	Router         bool        `json:"router,omitempty"`
	// Disk is what the agent last reported, to 1 % of the disk; nil if it is not known.
	Disk *Disk `json:"disk,omitempty" since:"12"`
	// Unowned lists the directories below the node's volumes that belong to no app. The rack never deletes them.
	Unowned []string `json:"unowned,omitempty" since:"14"`
	// LastRepair is the ID of the node's last Repair that has an event.
	LastRepair string `json:"last_repair,omitempty" since:"14"`
	// Twins are the machines that were refused because they claimed to be this node while it ran, oldest first.
	Twins []Twin `json:"twins,omitempty" since:"12"`
	// Edge is what the agent last reported about its router and the floating addresses.
	Edge EdgeReport `json:"edge,omitzero" since:"12"`
	// WireGuard is what the agent last reported; nil if it has none.
	WireGuard *WireGuard `json:"wireguard,omitzero" since:"12"`
	// Paths is what the agent last reported; nil if it has tested no other node yet.
	Paths *Paths `json:"paths,omitzero" since:"13"`
	// Conditions are the faults that the node has now.
	Conditions NodeConditions `json:"conditions,omitempty" since:"14"`
	// Outage is set from when the node falls silent until it returns. Outages has the start of the last few, oldest first.
	Outage  *NodeOutage `json:"outage,omitzero" since:"14"`
	Outages []time.Time `json:"outages,omitempty" since:"14"`
}

// NodeOutage is a period in which the leader does not hear a node.
type NodeOutage struct {
	Since time.Time `json:"since,omitzero" since:"14"`
	// Unleased lists the singletons and timer runs that had no lease, because no other node could have taken over. They
	// never stop by themselves, so they get no successor until the node returns or is removed.
	Unleased []ProcessID `json:"unleased,omitempty" since:"14"`
}

// Twin is a second machine with the identity of a node, such as one that started from a copy of its disk.
type Twin struct {
	Name   string    `json:"name"`
	Addr   string    `json:"addr"`
	BootID string    `json:"boot_id"`
	At     time.Time `json:"at,omitzero"` // when it was refused
}

// HasTwin reports whether a machine was refused as a twin of the node since it last started.
func (n *Node) HasTwin(bootID, addr string) bool {
	return slices.ContainsFunc(n.Twins, func(t Twin) bool { return t.BootID == bootID && t.Addr == addr })
}

// Platform returns the platform of images for the node, such as "linux/amd64"; "" if the node did not report it.
func (n *Node) Platform() string {
	if arch := n.Attributes["arch"]; arch != "" {
		return "linux/" + arch
	}
	return ""
}

// Runs reports whether an image for these platforms runs on the node. An unknown platform counts as a match.
func (n *Node) Runs(platforms string) bool {
	own := n.Platform()
	return platforms == "" || own == "" || slices.Contains(strings.Split(platforms, ","), own)
}

// Platforms returns the platforms of nodes, sorted.
func Platforms(nodes iter.Seq[*Node]) []string {
	found := map[string]bool{}
	for n := range nodes {
		if p := n.Platform(); p != "" {
			found[p] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// Available returns the capacity for processes.
func (n *Node) Available() Amount { return n.Capacity.Sub(n.Reserved) }

// Eligible reports whether new processes may be placed on the node.
func (n *Node) Eligible() bool {
	return n.Status == NodeReady && !n.Cordoned && !n.Draining && n.Conditions.With(NodeEffectUnusable) == nil &&
		!n.Outdated()
}

// Alike reports whether two records of a node are the same for constraints.
func (n *Node) Alike(o *Node) bool {
	return n.Name == o.Name && n.Pool == o.Pool && maps.Equal(n.Labels, o.Labels) && maps.Equal(n.Attributes, o.Attributes)
}

// NodeInfo is a node with its processes.
type NodeInfo struct {
	Node      Node          `json:"node"`
	Used      Amount        `json:"used"`
	Processes []ProcessInfo `json:"processes"`
	// Volumes are those whose data in use are on the node.
	Volumes []VolumeRecord `json:"volumes,omitempty"`
	// Traffic is what leads clients to the node. A drain is not finished while AwaitsTraffic is true.
	Traffic []NodeTraffic `json:"traffic,omitempty"`
}

// DrainPlan says what a drain of the node would do to each of its processes.
type DrainPlan struct {
	Node  NodeID      `json:"node"`
	Moves []DrainMove `json:"moves"`
	// Volumes says what happens to the data in use on the node, also to those without a process.
	Volumes []DrainVolume `json:"volumes,omitempty"`
	// Evictions lists the processes on other nodes that would be stopped to make room.
	Evictions []Eviction `json:"evictions,omitempty"`
}

// Victims describes each copy of a service that the drain would evict from another node. Evicted tasks do not count,
// because they run again.
func (p *DrainPlan) Victims() (lines []string) {
	for _, e := range p.Evictions {
		if e.Kind != KindTask {
			lines = append(lines, e.String())
		}
	}
	return lines
}

// Leaving says what the drain still has to take off the node, and can; "" for nothing.
func (p *DrainPlan) Leaving() string {
	for _, m := range p.Moves {
		if !m.Stays && m.Wait == "" {
			return strings.TrimSuffix(fmt.Sprintf("%s/%s %s is still there: %s", m.App, m.Service, m.Process, m.Reason), ": ")
		}
	}
	for _, v := range p.Volumes {
		if !v.Stays {
			return strings.TrimSuffix(fmt.Sprintf("volume %s of %s is still there: %s", v.Volume, v.App, v.Reason), ": ")
		}
	}
	return ""
}

// DrainVolume is the volumes of one record, on a node that would drain.
type DrainVolume struct {
	App    AppName  `json:"app"`
	Volume VolumeID `json:"volume"`
	// To is the node that they would move to. Stays means that they cannot move now. Reason says why, or why the last move
	// failed.
	To     NodeID `json:"to,omitempty"`
	Stays  bool   `json:"stays,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// DrainMove is one process that a drain would end.
type DrainMove struct {
	Process ProcessID   `json:"process"`
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Kind    Kind        `json:"kind"`
	// To is the node that its replacement would run on. If it fits nowhere, To is "" and Wait says why in one
	// sentence.
	To   NodeID `json:"to,omitempty"`
	Wait string `json:"wait,omitempty"`
	// Downtime reports whether the service would stop answering in between, or its data would stay behind. Reason says
	// why: it is the only copy, a volume is pinned to the node.
	Downtime bool   `json:"downtime,omitempty"`
	Reason   string `json:"reason,omitempty"`
	// Expected is the estimated downtime of the service, from how long its last start took and how long it may take to
	// stop; 0 if there is none, or if it is unknown.
	Expected time.Duration `json:"expected,omitempty"`
	// Stays means that it keeps running on the node, because its volumes cannot leave, or because it runs on every node
	// and another process cannot leave. The drain does not wait for it.
	Stays bool `json:"stays,omitempty"`
}

// Spreading is the progress of a rebalancing that somebody has asked for. It is finished when Moving is empty.
type Spreading struct {
	// Moving lists the copies that wait for their successors on other nodes, or are stopping.
	Moving []ProcessID `json:"moving"`
}
