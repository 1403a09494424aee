package troubles

import (
	"fmt"

	"slipway/api"
	"slipway/internal/condition"
)

// nodeFault returns the trouble for the conditions of a node, named after the worst. Disks and the paths to other
// nodes have troubles of their own.
func nodeFault(n *api.Node) (t api.Trouble, ok bool) {
	for _, c := range condition.Of(n) {
		switch {
		case c.Part == api.NodeDisk || c.Reason == condition.Broken || c.Reason == condition.Connecting:
		case ok:
			t.Evidence = append(t.Evidence, condition.Label(&c)+": "+c.Message)
		default:
			t, ok = conditionTrouble(n, &c), true
		}
	}
	return t, ok
}

// diskFault returns the condition of a disk that does not take writes, whatever its free space; nil for none.
func diskFault(n *api.Node) *api.NodeCondition {
	for _, c := range condition.Of(n) {
		if c.Part == api.NodeDisk && c.Reason != condition.NearlyFull && c.Reason != condition.Full {
			return &c
		}
	}
	return nil
}

var effects = map[api.NodeEffect]string{
	api.NodeEffectAvoid:    "new processes start on other nodes if possible",
	api.NodeEffectEvacuate: "the node's copies move to healthy nodes with spare capacity",
	api.NodeEffectUnusable: "no process can start on this node, and its copies move to healthy nodes with capacity",
}

func conditionTrouble(n *api.Node, c *api.NodeCondition) api.Trouble {
	t := api.Trouble{Kind: api.TroubleNode, Object: string(n.ID), Urgent: true, Since: c.Since,
		Evidence: []string{c.Message, effects[c.Effect]}, Next: []string{command("", "nodes", "info", string(n.ID))}}
	if c.Part == api.NodeDisk {
		t.Kind = api.TroubleDisk
	}
	if c.Reason == condition.Low {
		t.Urgent = false
	}
	if c.Reason == condition.Outdated {
		t.Evidence = []string{c.Message}
	}
	t.State, t.Summary, t.Advice = describeCondition("node "+nodeName(n), c)
	return t
}

const memoryAdvice = "When memory runs out, builds are killed first, then whatever is furthest above its size. " +
	"Set scale.memory for the services that you want to protect, stop an app, or add memory or another node. " +
	"Swap does not help apps."

func describeCondition(node string, c *api.NodeCondition) (state, summary, advice string) {
	switch {
	case c.Reason == condition.Outdated:
		return "outdated", "the agent on " + node + " is too old for this rack",
			"Until you upgrade it, its router gets no new routes, and the rack cannot stop, replace or back up what runs there."
	case c.Part == api.NodeEngine:
		return "sick", fmt.Sprintf("containerd on %s is %s", node, c.Reason),
			"The agent restarts its own containerd automatically. " +
				"If the node uses the system's containerd, run this on the node: systemctl restart containerd"
	case c.Part == api.NodeDisk && c.Reason == condition.Stalled:
		return "stalled", "the disk on " + node + " is stalled",
			"Check dmesg on that machine for disk errors. A snapshot may have left the file system frozen."
	case c.Part == api.NodeDisk:
		return string(c.Reason), fmt.Sprintf("the disk on %s is %s", node, c.Reason),
			"Check dmesg on that machine for disk errors. Then repair the file system, or replace the machine."
	case c.Part == api.NodeRouter && c.Reason == condition.Late:
		return "late", "the router on " + node + " has outdated routes",
			"Requests to this node may fail. For details, run this on the node: journalctl -u slipway-agent"
	case c.Part == api.NodeRouter:
		return "unrouted", fmt.Sprintf("the router on %s is %s", node, c.Reason),
			"Requests to this node are failing. If another program has taken the router's port, stop that program. " +
				"The agent restarts the router whenever it exits or hangs."
	case c.Part == api.NodeMemory && c.Reason == condition.Low:
		return "low-memory", node + " is low on memory", memoryAdvice
	case c.Part == api.NodeMemory:
		return "out-of-memory", node + " ran out of memory and killed processes", memoryAdvice
	case c.Part == condition.Containers:
		return describeContainers(node, c)
	case c.Part == condition.Connections:
		return "sick", "the connection tracking table on " + node + " is nearly full",
			"When the table is full, the kernel drops new connections. " +
				"For the command that raises the limit, run this on the node: slipwayd check --role agent"
	case c.Part == api.NodeDNS:
		return "blocked", "DNS lookups are failing in containers on " + node,
			"A firewall on the node is dropping the queries. For the rule to add, run this on the node: " +
				"slipwayd check --role agent"
	case c.Reason == condition.Blocked:
		return "blocked", "a firewall on " + node + " is blocking traffic between containers",
			"Run slipwayd check --role agent on the node to see which rule to add. " +
				"If the check finds nothing, look at the forward chains in: nft list ruleset"
	case c.Reason == condition.Flapping:
		return "flapping", node + " keeps losing contact with the servers",
			"Check the machine's network and load. This trouble clears five minutes after the last outage began."
	}
	return "sick", fmt.Sprintf("%s is unhealthy: %s", node, condition.Label(c)), ""
}

// describeContainers describes a failure of the probe container.
func describeContainers(node string, c *api.NodeCondition) (state, summary, advice string) {
	const check = "To repeat the test and get a suggested fix, run this on the node: slipwayd check --role agent"
	switch c.Reason {
	case condition.Blocked:
		return "blocked", "containers on " + node + " cannot reach parts of the rack",
			"A firewall on the node is probably dropping their packets. " + check
	case condition.Offline:
		return "blocked", "containers on " + node + " cannot reach an address that the node itself can reach",
			"A firewall or routing rule on the node is probably blocking their traffic. To repeat the test, run " +
				"slipwayd check --role agent --probe-address HOST:PORT on the node. " +
				"If you block this address on purpose, give the agent a different one with --probe-address."
	case condition.Restricted:
		return "sick", "containers on " + node + " lack permissions that apps need",
			"A security policy such as AppArmor or SELinux is the usual cause. " + check
	}
	return "sick", "new containers cannot start on " + node,
		"Processes that are already running are left alone. " + check
}
