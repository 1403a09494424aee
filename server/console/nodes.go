package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
)

// nodesPart is a list of nodes.
type nodesPart struct {
	Nodes []nodeRow
	More  int
	Find  string
	Own   bool // the list has a page of its own
}

// nodesShown limits the page of the nodes: each takes a call.
const nodesShown = 25

// showNodes lists the machines of the rack.
func showNodes(l *call) (*page, error) {
	servers, err1 := l.rack.Servers(l)
	nodes, err2 := l.nodeRows(nodesShown)
	nodes.Own = true
	return &page{Title: "Nodes", Tab: "nodes", Parts: []part{
		{ID: "nodes", Data: nodes}, {ID: "servers", Data: servers}, {ID: "disks", Data: l.disks(nodes.Find)},
	}}, firstError(err1, err2)
}

// nodePage is the data of the page of a node.
type nodePage struct {
	Node      *nodeRow
	Processes []copyRow
	More      int
	Volumes   []api.VolumeRecord
	Admin     bool
}

// node returns the node in the path.
func (l *call) node() (api.NodeInfo, error) { return l.rack.Node(l, l.r.PathValue("node")) }

// showNode shows a node with what it runs and keeps.
func showNode(l *call) (*page, error) {
	info, err1 := l.node()
	all, err2 := l.wrong("")
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	var rows []copyRow
	for _, p := range info.Processes {
		row := copyRow{ProcessInfo: p, Number: p.ReleaseNumber}
		if info.Node.Status != api.NodeReady {
			row.Silent = info.Node.Since
		}
		if p.Ended.IsZero() {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b copyRow) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
	})
	data := nodePage{Node: &nodeRow{Node: info.Node, Used: info.Used}, Volumes: info.Volumes, Admin: l.admin()}
	data.Processes, data.More = first(rows, eventsShown)
	own := slices.DeleteFunc(slices.Clone(all.All), func(t api.Trouble) bool { return t.Object != string(info.Node.ID) })
	return &page{Title: "Node " + info.Node.Name, Tab: "nodes", Parts: []part{
		{ID: "node-head", Data: data}, {ID: "troubles", Data: &wrong{All: own, Partial: true}},
		{ID: "node-runs", Data: data}, {ID: "node-facts", Side: true, Data: data},
	}}, nil
}

// nodeForm returns the beginning of a form about the node in the path. verb is that of the CLI.
func (l *call) nodeForm(label, verb string) (*form, api.NodeInfo, error) {
	info, err := l.node()
	n := &info.Node
	return &form{
		Title: label + " " + n.Name, Label: label, Back: Path + "nodes/" + string(n.ID), Tab: "nodes",
		Command: fmt.Sprintf("slipway nodes %s %s", verb, n.ID), Basis: basis(n.Cordoned, n.Draining, n.Pool, n.Labels),
	}, info, err
}

// updateNode returns what a form does that changes a node.
func (l *call) updateNode(id api.NodeID, change client.NodeChange, says string) func() (outcome, error) {
	return func() (outcome, error) {
		_, err := l.rack.UpdateNode(l, string(id), change)
		return said(says, err)
	}
}

func askCordon(l *call) (*form, error) {
	f, info, err := l.nodeForm("Cordon", "cordon")
	f.Says = "No new processes will be scheduled on this node. Processes that are already on it keep running."
	f.do = l.updateNode(info.Node.ID, client.NodeChange{Cordoned: new(true)}, "Cordoned the node.")
	return f, err
}

func askUncordon(l *call) (*form, error) {
	f, info, err := l.nodeForm("Uncordon", "uncordon")
	f.Says = "New processes can be scheduled on this node again. If the node is being drained, the drain stops."
	f.do = l.updateNode(info.Node.ID, client.NodeChange{Cordoned: new(false), Draining: new(false)},
		"Uncordoned the node.")
	return f, err
}

func askDrainNode(l *call) (*form, error) {
	f, info, err := l.nodeForm("Drain", "drain")
	if err != nil {
		return nil, err
	}
	plan, err1 := l.rack.PlanDrain(l, string(info.Node.ID))
	names, _, err2 := l.nodes()
	f.Says = "This moves the node's processes and data to other nodes. No new processes will be scheduled on it until " +
		"you uncordon it."
	if f.Items = drainItems(&plan, names); slices.ContainsFunc(f.Items, func(i item) bool { return i.Tone != "ok" }) {
		f.Confirm = info.Node.Name
	}
	f.do = l.updateNode(info.Node.ID, client.NodeChange{Draining: new(true)}, "Started draining the node.")
	return f, firstError(err1, err2)
}

// drainItems says what a drain does to each process and volume, the bad things first.
func drainItems(plan *api.DrainPlan, names map[api.NodeID]string) (items []item) {
	for _, m := range plan.Moves {
		one := item{Tone: "ok", Word: "moves", Name: fmt.Sprintf("%s/%s", m.App, m.Service), Says: "to " + names[m.To]}
		switch {
		case m.Stays:
			one.Tone, one.Word, one.Says = "warn", "stays", m.Reason
		case m.Downtime:
			one.Tone, one.Word, one.Says = "bad", "pauses", cmp.Or(m.Reason, m.Wait)
		case m.Wait != "":
			one.Tone, one.Word, one.Says = "warn", "waits", m.Wait
		case m.To == "":
			one.Word, one.Says = "stops", m.Reason
		}
		items = append(items, one)
	}
	for _, e := range plan.Evictions {
		items = append(items, item{"bad", "is evicted", fmt.Sprintf("%s/%s", e.App, e.Service), e.String()})
	}
	for _, v := range plan.Volumes {
		one := item{"warn", "moves", fmt.Sprintf("volume %s (app %s)", v.Volume, v.App), "to " + names[v.To]}
		if v.Stays {
			one.Word, one.Says = "stays", v.Reason
		}
		items = append(items, one)
	}
	slices.SortStableFunc(items, func(a, b item) int { return order(a.Tone == "ok") - order(b.Tone == "ok") })
	return items
}

func askChangeNode(l *call) (*form, error) {
	f, info, err := l.nodeForm("Edit", "label")
	n := &info.Node
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(n.Labels)) {
		lines = append(lines, name+"="+n.Labels[name])
	}
	f.Label, f.Says = "Save", "Services use pools and labels to choose which nodes they run on."
	f.Command += fmt.Sprintf(" NAME=VALUE; slipway nodes pool %s POOL", n.ID)
	f.Fields = []field{
		{Name: "pool", Label: "Pool", Value: string(n.Pool), Required: true, Stored: true},
		{Name: "labels", Label: "Labels", Kind: "area", Value: strings.Join(lines, "\n"), Stored: true,
			Help: "One NAME=VALUE per line."},
	}
	f.do = func() (outcome, error) {
		labels, err := pairs(l.text("labels"), "=")
		if err != nil {
			return outcome{}, fmt.Errorf("the labels are not valid: %w", err)
		}
		change := client.NodeChange{Label: labels}
		if pool := api.PoolName(l.field("pool")); pool != n.Pool {
			change.Pool = &pool
		}
		for _, name := range slices.Sorted(maps.Keys(n.Labels)) {
			if _, stays := labels[name]; !stays {
				change.Unlabel = append(change.Unlabel, name)
			}
		}
		return l.updateNode(n.ID, change, "Saved.")()
	}
	return f, err
}

// pairs reads lines with a name, a separator and a value.
func pairs(text, separator string) (map[string]string, error) {
	all := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		name, value, ok := strings.Cut(line, separator)
		if name = strings.TrimSpace(name); ok && name != "" {
			all[name] = strings.TrimSpace(value)
		} else if strings.TrimSpace(line) != "" {
			return nil, api.Errorf(api.CodeInvalid, "line %d must have the form NAME%sVALUE", i+1, separator)
		}
	}
	return all, nil
}

func askRemoveNode(l *call) (*form, error) {
	f, info, err := l.nodeForm("Remove", "remove")
	f.Says = "You can only remove a node that is empty, unreachable or down. Once the node is removed, its agent " +
		"cannot reconnect."
	f.Danger, f.Confirm = true, info.Node.Name
	for i := range info.Volumes {
		r := &info.Volumes[i]
		f.Items = append(f.Items, item{Tone: "bad", Word: "lose", Name: dataOf(r), Says: "in app " + string(r.App)})
		f.Warnings = []string{"The data listed above will be lost with the node. The services that use it will not start " +
			"until you restore a backup."}
	}
	f.Basis = basis(f.Basis, info.Node.Status, f.Items)
	f.do = func() (outcome, error) {
		err := l.rack.RemoveNode(l, string(info.Node.ID))
		return outcome{To: Path + "nodes", Says: "Removed " + info.Node.Name + "."}, err
	}
	return f, err
}
