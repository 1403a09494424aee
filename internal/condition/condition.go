// Package condition has what agents, servers and clients agree on about node conditions: their reasons, their short
// descriptions, and how to derive them from the other fields of a node.
package condition

import (
	"cmp"
	"slices"

	"slipway/api"
)

// The parts of a node that only the agent, and the troubles about it, need to know.
const (
	Containers  api.NodePart = "containers"  // what the probe container tries
	Connections api.NodePart = "connections" // the kernel's connection tracking table
)

// The reasons of conditions. Each is described with the parts that can have it.
const (
	Hung       api.Reason = "hung"        // engine, router: it does not answer
	Down       api.Reason = "down"        // engine, router, agent: it does not run
	ReadOnly   api.Reason = "read-only"   // disk
	Failing    api.Reason = "failing"     // disk: writes fail with I/O errors; containers: they do not start
	Stalled    api.Reason = "stalled"     // disk: writes do not finish
	NearlyFull api.Reason = "nearly-full" // disk
	Full       api.Reason = "full"        // disk
	Low        api.Reason = "low"         // memory: little is available
	Exhausted  api.Reason = "exhausted"   // memory: processes were killed to free some; connections: the table is full
	Blocked    api.Reason = "blocked"     // network, DNS, containers: another firewall drops packets
	Late       api.Reason = "late"        // router: it does not take new route tables
	Broken     api.Reason = "broken"      // network: the node and others do not reach each other
	Connecting api.Reason = "connecting"  // network: the node is new, and WireGuard has not reached another one yet
	Flapping   api.Reason = "flapping"    // agent: it falls silent again and again
	Outdated   api.Reason = "outdated"    // agent: the servers refuse it, because it is too old
	Restricted api.Reason = "restricted"  // containers: they may not send signals, or write to volumes
	Offline    api.Reason = "offline"     // containers: they do not reach what their node reaches
)

// Label describes a condition in two words, such as "engine hung".
func Label(c *api.NodeCondition) string {
	if c.Reason == NearlyFull {
		return "disk nearly full"
	}
	return string(c.Part) + " " + string(c.Reason)
}

// Of returns all conditions of a node, the most severe first.
func Of(n *api.Node) api.NodeConditions {
	all := Complete(n, n.Conditions)
	if n.Problem != "" {
		failed := api.NodeCondition{Part: api.NodeAgent, Reason: Down, Message: n.Problem, Effect: api.NodeEffectAvoid}
		all = slices.Insert(all, 0, failed)
	}
	slices.SortStableFunc(all, func(a, b api.NodeCondition) int { return cmp.Compare(severity(b), severity(a)) })
	if n.Outdated() { // it comes first, because such an agent cannot report that its other faults are over
		old := api.NodeCondition{Part: api.NodeAgent, Reason: Outdated, Message: n.WhyOutdated(), Effect: api.NodeEffectAvoid}
		all = slices.Insert(all, 0, old)
	}
	return all
}

func severity(c api.NodeCondition) int {
	return slices.Index([]api.NodeEffect{api.NodeEffectAvoid, api.NodeEffectEvacuate, api.NodeEffectUnusable}, c.Effect)
}

// Sick returns the most severe condition that makes work avoid a node, or nil.
func Sick(n *api.Node) *api.NodeCondition { return Of(n).With(api.NodeEffectAvoid) }

// IsConnecting reports whether a new node still waits for its first encrypted connection.
func IsConnecting(n *api.Node) bool { return Find(n.Conditions, api.NodeNetwork, Connecting) != nil }

// Find returns the condition with a part and a reason, or nil.
func Find(all api.NodeConditions, part api.NodePart, reason api.Reason) *api.NodeCondition {
	for i := range all {
		if all[i].Part == part && all[i].Reason == reason {
			return &all[i]
		}
	}
	return nil
}

// Complete returns a copy of a list, with the conditions added that follow from the report about its disk.
func Complete(n *api.Node, list api.NodeConditions) api.NodeConditions {
	list = slices.Clone(list)
	add := func(c api.NodeCondition) {
		c.Effect = api.NodeEffectAvoid
		if Find(list, c.Part, c.Reason) == nil {
			list = append(list, c)
		}
	}
	if n.Disk != nil && !n.Disk.Stalled.IsZero() {
		add(api.NodeCondition{Part: api.NodeDisk, Reason: Stalled, Since: n.Disk.Stalled,
			Message: "a small write among its volumes does not end"})
	}
	if n.DiskAtLeast(api.DiskNearlyFull) {
		reason := NearlyFull
		if n.DiskAtLeast(api.DiskFull) {
			reason = Full
		}
		add(api.NodeCondition{Part: api.NodeDisk, Reason: reason, Since: n.Disk.Since,
			Message: n.Disk.Path + " is " + string(n.Disk.Level)})
	}
	return list
}
