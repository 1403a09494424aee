// Package nodes has the rules for what changes a node, describes the changes, and finds nodes that are behind.
package nodes

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// Changes lists what an operator changed on a node, each as the type and message of an event.
func Changes(old, n *api.Node) (out [][2]string) {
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

// Behind returns a node whose router serves an older version of the route table, or nil.
func Behind(all iter.Seq[*api.Node], version uint64) *api.Node {
	for n := range all {
		if n.Router && n.Status == api.NodeReady && n.RoutesAcked < version {
			return n
		}
	}
	return nil
}

// LabelsMax is the maximum number of labels of a node.
const LabelsMax = 64

// Update is the command that changes the fields of a node that operators own.
type Update struct {
	Node     api.NodeID
	Cordoned *bool
	Draining *bool
	Pool     *api.PoolName
	Labels   map[string]string // nil keeps them
	// Label sets some labels, Unlabel removes some; the others stay.
	Label   map[string]string
	Unlabel []string
}

// Type is the name of the command in the log.
func (Update) Type() string { return "update_node" }

// Apply changes a copy of the node.
func (u Update) Apply(n *api.Node) *api.Error {
	if u.Cordoned != nil {
		n.Cordoned = *u.Cordoned
	}
	if u.Draining != nil {
		n.Draining = *u.Draining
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

// Registered returns the record of a node that registers. old is its previous record; nil for none.
func Registered(n api.Node, old *api.Node, subnet string, at time.Time) api.Node {
	n.Status, n.Since, n.Subnet = api.NodeReady, at, subnet
	if old != nil {
		n.Pool, n.Labels = old.Pool, old.Labels
		n.Cordoned, n.Draining = old.Cordoned, old.Draining
		n.RoutesAcked, n.RoutesDraining = old.RoutesAcked, old.RoutesDraining
		n.Disk, n.Twins = old.Disk, old.Twins
		if old.Status == n.Status {
			n.Since = old.Since
		}
	}
	if n.Pool == "" {
		n.Pool = api.DefaultPool
	}
	return n
}

// Rebooted reports whether the machine of a node has started anew. old is its previous record; nil for none.
func Rebooted(old, n *api.Node) bool { return old != nil && old.BootID != "" && old.BootID != n.BootID }

// Ends reports whether there is a new reason why the machine of a node ends soon.
func Ends(old, n *api.Node) bool { return n.Ending != "" && (old == nil || old.Ending != n.Ending) }

// Arrival describes what is new about a node that registers, each as the type and message of an event.
func Arrival(old, n *api.Node) (out [][2]string) {
	switch {
	case old == nil, old.BootID == "" && n.BootID != "": // at most its problem was known
		out = append(out, [2]string{"node.joined", n.Name})
	case Rebooted(old, n):
		out = append(out, [2]string{"node.rebooted", n.Name})
	case old.Status != n.Status:
		out = append(out, [2]string{"node.ready", n.Name})
	}
	if Ends(old, n) {
		out = append(out, [2]string{"node.ending", n.Name + ": " + n.Ending})
	}
	return out
}

// Unstarted returns the record of a node of which only the reason is known why its agent does not start.
func Unstarted(reported api.Node, pool api.PoolName, at time.Time) api.Node {
	return api.Node{
		ID: reported.ID, Name: reported.Name, Addr: reported.Addr, Version: reported.Version, BootID: reported.BootID,
		Pool: pool, Status: api.NodeDown, Since: at,
	}
}

// Removal records a removed node or server. If the machine comes back, it is refused and receives the reason.
type Removal struct {
	Name string    `json:"name"`
	By   string    `json:"by"`
	At   time.Time `json:"at"`
}

// Oldest returns the key of the removal that is the longest ago.
func Oldest(removed iter.Seq2[string, *Removal]) (oldest string) {
	var at time.Time
	for id, r := range removed {
		if oldest == "" || r.At.Before(at) {
			oldest, at = id, r.At
		}
	}
	return oldest
}
