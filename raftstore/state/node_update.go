package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// nodeEdits lists what an operator changed on a node, each as the type and message of an event.
func nodeEdits(old, n *api.Node) (out [][2]string) {
	flip := func(was, is bool, begun, ended string) {
		switch {
		case is && !was:
			out = append(out, [2]string{"node." + begun, n.Name})
		case was && !is:
			out = append(out, [2]string{"node." + ended, n.Name})
		}
	}
	flip(old.Cordoned, n.Cordoned, "cordoned", "uncordoned")
	flip(old.Draining, n.Draining, "draining", "undrained")
	if old.Pool != n.Pool {
		out = append(out, [2]string{"node.moved", fmt.Sprintf("%s: from pool %s to %s", n.Name, old.Pool, n.Pool)})
	}
	var labels []string
	for _, name := range slices.Sorted(maps.Keys(n.Labels)) {
		if was, ok := old.Labels[name]; !ok || was != n.Labels[name] {
			labels = append(labels, name+"="+n.Labels[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old.Labels)) {
		if _, ok := n.Labels[name]; !ok {
			labels = append(labels, name+"-")
		}
	}
	if len(labels) > 0 {
		out = append(out, [2]string{"node.labelled", n.Name + ": " + strings.Join(labels, " ")})
	}
	return out
}

// LabelsMax is the maximum number of labels of a node.
const LabelsMax = 64

// UpdateNode is the command that changes the fields of a node that operators own.
type UpdateNode struct {
	Node     api.NodeID
	Cordoned *bool
	Draining *bool
	// Deadline is that of the drain; zero keeps it. It ends with the drain.
	Deadline time.Time `json:",omitzero" since:"15"`
	Pool     *api.PoolName
	Labels   map[string]string // nil keeps them
	// Label sets some labels, Unlabel removes some; the others stay.
	Label   map[string]string
	Unlabel []string
}

// Type is the name of the command in the log.
func (UpdateNode) Type() string { return "update_node" }

// Apply changes a copy of the node.
func (u UpdateNode) Apply(n *api.Node) *api.Error {
	if u.Cordoned != nil {
		n.Cordoned = *u.Cordoned
	}
	if u.Draining != nil {
		n.Draining = *u.Draining
	}
	if !u.Deadline.IsZero() || !n.Draining {
		n.DrainDeadline = u.Deadline
	}
	if u.Pool != nil {
		n.Pool = *u.Pool
	}
	if u.Labels != nil {
		n.Labels = u.Labels
	}
	if len(u.Label)+len(u.Unlabel) == 0 {
		return nil
	}
	labels := maps.Clone(n.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	for _, name := range u.Unlabel {
		if _, ok := labels[name]; !ok {
			return api.NotFound("label", name, slices.Collect(maps.Keys(labels)))
		}
		delete(labels, name)
	}
	maps.Copy(labels, u.Label)
	if len(labels) > LabelsMax {
		return api.Errorf(api.CodeExhausted, "node %s would have %d labels, the limit is %d; remove some",
			n.Name, len(labels), LabelsMax)
	}
	n.Labels = labels
	return nil
}

func (cmd UpdateNode) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if err := cmd.Apply(&n); err != nil {
		return err
	}
	n.Rebooting = n.Rebooting && cmd.Draining == nil // what an operator has asked for stays
	n.Stopping = n.Stopping && n.Draining
	c.editNode(n)
	return nil
}

// editNode stores what operators own of a node, with all that follows from it.
func (c *change) editNode(n api.Node) {
	old, _ := c.Node(n.ID)
	c.saveNode(c.marked(n))
	if old.Draining != n.Draining {
		c.drainTasks(&n)
		for p := range c.ProcessesOn(n.ID) {
			c.changes.MarkService(p.Key()) // the rollout has other copies to replace
		}
		if n.Router && !c.older().routesOmitEdge() {
			c.changeTable()
		}
	}
	for _, change := range nodeEdits(old, &n) {
		c.event(change[0], "", string(n.ID), change[1])
	}
}
