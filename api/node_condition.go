package api

import "time"

// NodePart is the part of a node that a condition is about. Later versions may add parts.
type NodePart string

// The parts of a node.
const (
	NodeAgent   NodePart = "agent"
	NodeEngine  NodePart = "engine" // containerd
	NodeDisk    NodePart = "disk"
	NodeMemory  NodePart = "memory"
	NodeRouter  NodePart = "router"
	NodeNetwork NodePart = "network"
	NodeDNS     NodePart = "dns"
)

// NodeEffect says what a condition means for the work on its node. Each effect includes those before it.
type NodeEffect string

// The effects of a condition, from mild to severe.
const (
	// NodeEffectNone does not change placement.
	NodeEffectNone NodeEffect = ""
	// NodeEffectAvoid places new work on the node only if no other node can take it.
	NodeEffectAvoid NodeEffect = "avoid"
	// NodeEffectEvacuate also moves copies to healthy nodes. Each keeps running until its successor is ready.
	NodeEffectEvacuate NodeEffect = "evacuate"
	// NodeEffectUnusable means that no process can start on the node.
	NodeEffectUnusable NodeEffect = "unusable"
)

func (e NodeEffect) rank() int {
	switch e {
	case NodeEffectAvoid:
		return 1
	case NodeEffectEvacuate:
		return 2
	case NodeEffectUnusable:
		return 3
	}
	return 0
}

// AtLeast reports whether e is as severe as another effect. An effect of a later version counts as none.
func (e NodeEffect) AtLeast(other NodeEffect) bool { return e.rank() >= other.rank() }

// NodeCondition is a fault of a node. It is listed only while the fault lasts.
type NodeCondition struct {
	Part NodePart `json:"part,omitzero" since:"14"`
	// Reason is a word for programs, such as "hung". Message has the details for people.
	Reason  Reason     `json:"reason,omitzero" since:"14"`
	Message string     `json:"message,omitzero" since:"14"`
	Effect  NodeEffect `json:"effect,omitzero" since:"14"`
	// Inferred means that the leader has found the fault. Otherwise the agent of the node has reported it.
	Inferred bool `json:"inferred,omitzero" since:"14"`
	// Since is when the servers learned of it.
	Since time.Time `json:"since,omitzero" since:"14"`
}

// NodeConditions is a list of faults.
type NodeConditions []NodeCondition

// With returns the first condition that has at least the given effect, or nil.
func (all NodeConditions) With(effect NodeEffect) *NodeCondition {
	for i := range all {
		if all[i].Effect.AtLeast(effect) {
			return &all[i]
		}
	}
	return nil
}

// Of returns the first condition of a part, or nil.
func (all NodeConditions) Of(part NodePart) *NodeCondition {
	for i := range all {
		if all[i].Part == part {
			return &all[i]
		}
	}
	return nil
}
