package state

import (
	"slices"

	"slipway/api"
	"slipway/internal/condition"
)

// SetConditions replaces the conditions that the agent of a node has reported or, with Inferred, those that the leader
// has found.
type SetConditions struct {
	Node       api.NodeID
	Inferred   bool
	Conditions api.NodeConditions
}

// Type is the name of the command in the log.
func (SetConditions) Type() string { return "set_conditions" }

// conditionsMax limits the conditions in one command.
const conditionsMax = 16

func sameFault(a, b api.NodeCondition) bool { return a.Part == b.Part && a.Reason == b.Reason }

// replaces reports whether a stored condition is from the same source as the command.
func (cmd SetConditions) replaces(c api.NodeCondition) bool { return c.Inferred == cmd.Inferred }

// IsNews reports whether the command is worth an entry in the log. A new message alone is not, unless it says who uses
// the memory: agents change that one sparingly.
func (cmd SetConditions) IsNews(v *View) bool {
	n, known := v.Node(cmd.Node)
	if !known || v.older().nodesHaveNoConditions() {
		return false
	}
	stored := slices.DeleteFunc(slices.Clone(n.Conditions), func(c api.NodeCondition) bool { return !cmd.replaces(c) })
	return !slices.EqualFunc(stored, cmd.Conditions, func(a, b api.NodeCondition) bool {
		return sameFault(a, b) && a.Effect == b.Effect && (a.Part != api.NodeMemory || a.Message == cutMessage(b.Message))
	})
}

func (cmd SetConditions) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if len(cmd.Conditions) > conditionsMax {
		return api.Errorf(api.CodeInvalid, "node %s reports %d conditions; the limit is %d", n.Name, len(cmd.Conditions),
			conditionsMax)
	}
	old, wasCutOff := n.Conditions, CutOff(&n)
	wasSick := slices.ContainsFunc(old, func(o api.NodeCondition) bool { return o.Reason != condition.Connecting })
	n.Conditions = slices.DeleteFunc(slices.Clone(old), cmd.replaces)
	for _, now := range cmd.Conditions {
		now.Inferred = cmd.Inferred
		now.Message = cutMessage(now.Message)
		now.Since = c.at
		if i := slices.IndexFunc(old, func(o api.NodeCondition) bool { return sameFault(o, now) }); i >= 0 {
			now.Since = old[i].Since
		} else {
			c.event("node.sick", "", string(n.ID), n.Name+": "+string(now.Part)+": "+now.Message)
		}
		n.Conditions = append(n.Conditions, now)
	}
	if len(n.Conditions) == 0 {
		n.Conditions = nil
		// Some conditions are not tested on a silent node, which is no recovery.
		if wasSick && (n.Status == api.NodeReady || c.older().silentNodesRecover()) {
			c.event("node.recovered", "", string(n.ID), n.Name)
		}
	}
	c.saveNode(n)
	if CutOff(&n) != wasCutOff {
		c.changeTable()
	}
	return nil
}

// CutOff reports whether the copies of a node leave it because the other nodes do not reach it. Its router will not
// reach their successors, so its visitors must leave too.
func CutOff(n *api.Node) bool {
	return slices.ContainsFunc(n.Conditions, func(c api.NodeCondition) bool {
		return c.Inferred && c.Part == api.NodeNetwork && c.Effect.AtLeast(api.NodeEffectEvacuate)
	})
}
