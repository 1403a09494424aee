package console

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/condition"
	"slipway/server/panics"
)

// nodeRow is a node with what it runs.
type nodeRow struct {
	api.Node
	Used api.Amount
	Runs []appCount
	More int // apps that it runs
}

// appCount is how many processes of an app a node runs.
type appCount struct {
	App api.AppName
	N   int
}

// State returns the status of a node in a word.
func (n *nodeRow) State() string {
	switch {
	case n.Silent():
		return string(n.Status)
	case n.Draining:
		return "draining"
	case n.Cordoned:
		return "cordoned"
	case len(n.Faults()) > 0:
		return "sick"
	}
	return "ready"
}

// Silent reports whether the node is unreachable or down.
func (n *nodeRow) Silent() bool { return n.Status != api.NodeReady }

// Faults describes the conditions of the node.
func (n *nodeRow) Faults() (lines []string) {
	for _, c := range condition.Of(&n.Node) {
		lines = append(lines, condition.Label(&c)+": "+c.Message)
	}
	return lines
}

// appRow is an app with its services.
type appRow struct {
	appState
	Services []api.ServiceInfo
}

// Ready returns how many copies of all services are ready, and Count how many should be.
func (a *appRow) Ready() (n int) {
	for i := range a.Services {
		n += a.Services[i].Ready
	}
	return n
}

// Count returns how many copies all services should have.
func (a *appRow) Count() (n int) {
	for i := range a.Services {
		n += a.Services[i].Count
	}
	return n
}

// URL returns the first address of the app.
func (a *appRow) URL() string {
	for i := range a.Services {
		if a.Services[i].URL != "" {
			return a.Services[i].URL
		}
	}
	return ""
}

// appsListed and nodesBeside are how many apps and nodes the first page shows. Each takes a call.
const appsListed, nodesBeside = 30, 8

// showRack shows the whole rack: what is wrong, what runs where, and what is free.
func showRack(l *call) (*page, error) {
	info, err1 := l.rackInfo()
	all, err2 := l.apps()
	wrong, err3 := l.wrong("")
	doing, err4 := l.operations()
	if err := firstError(err1, err2, err3, err4); err != nil {
		return nil, err
	}
	nodes := nodesPart{More: info.Nodes, Find: l.query("find")} // a few of very many say nothing
	if info.Nodes <= hurryNodes {
		if nodes, err1 = l.nodeRows(nodesBeside); err1 != nil {
			return nil, err1
		}
	}
	filter := strings.ToLower(l.query("find"))
	apps, more, err := l.appRows(all, filter, wrong)
	return &page{Title: "Rack " + info.Name, Tab: "rack", Parts: []part{
		{ID: "rack-head", Data: map[string]any{"Rack": info, "Deploys": l.deploys()}},
		{ID: "troubles", Data: wrong},
		{ID: "operations", Data: doing},
		{ID: "apps", Data: map[string]any{"Apps": apps, "More": more, "Find": filter, "Deploys": l.deploys()}},
		{ID: "room", Data: info},
		{ID: "nodes", Data: nodes},
	}}, err
}

// each calls do with the indexes below n, some at a time. What has been removed meanwhile is no error.
func each(ctx context.Context, n int, do func(i int) error) error {
	var all errgroup.Group
	all.SetLimit(8)
	for i := range n {
		all.Go(func() error {
			if err := panics.Catch(ctx, func() error { return do(i) }); api.CodeOf(err) != api.CodeNotFound {
				return err
			}
			return nil
		})
	}
	return all.Wait()
}

// nodeRows returns the first nodes whose names contain what the user looks for, those that are down first.
func (l *call) nodeRows(most int) (nodesPart, error) {
	out := nodesPart{Find: l.query("find")}
	nodes, err := l.rack.Nodes(l)
	if err != nil {
		return out, err
	}
	nodes = slices.DeleteFunc(nodes, func(n api.Node) bool {
		return !strings.Contains(strings.ToLower(n.Name+" "+string(n.ID)+" "+string(n.Pool)), strings.ToLower(out.Find))
	})
	slices.SortFunc(nodes, func(a, b api.Node) int {
		return cmp.Or(cmp.Compare(a.Status, b.Status), cmp.Compare(a.Name, b.Name)) // down is before ready
	})
	nodes, out.More = first(nodes, most)
	out.Nodes = make([]nodeRow, len(nodes))
	return out, each(l, len(nodes), func(i int) error {
		info, err := l.rack.Node(l, string(nodes[i].ID))
		row := nodeRow{Node: nodes[i], Used: info.Used}
		row.Runs, row.More = first(countApps(info.Processes), runsShown)
		out.Nodes[i] = row
		return err
	})
}

// runsShown limits the apps in the row of a node.
const runsShown = 8

// countApps counts processes by app, those with the most first.
func countApps(processes []api.ProcessInfo) []appCount {
	counts := map[api.AppName]int{}
	for i := range processes {
		if processes[i].Ended.IsZero() {
			counts[processes[i].App]++
		}
	}
	out := make([]appCount, 0, len(counts))
	for app, n := range counts {
		out = append(out, appCount{app, n})
	}
	slices.SortFunc(out, func(a, b appCount) int { return cmp.Or(cmp.Compare(b.N, a.N), cmp.Compare(a.App, b.App)) })
	return out
}

// appRows returns the apps whose names contain a text, those with troubles first, and how many more there are.
func (l *call) appRows(apps []api.AppInfo, filter string, w *wrong) ([]appRow, int, error) {
	states := slices.DeleteFunc(w.states(apps...),
		func(a appState) bool { return !strings.Contains(string(a.Name), filter) })
	slices.SortStableFunc(states, func(a, b appState) int { return order(b.Ails()) - order(a.Ails()) })
	states, more := first(states, appsListed)
	states = grouped(states) // only now, so that the previews of one app cannot push another's trouble off the page
	rows := make([]appRow, len(states))
	return rows, more, each(l, len(rows), func(i int) error {
		services, err := l.rack.Services(l, states[i].Name)
		rows[i] = appRow{states[i], services}
		return err
	})
}

// nodes returns the names of the nodes, and since when some of them do not answer, by name.
func (l *call) nodes() (names map[api.NodeID]string, silent map[string]time.Time, err error) {
	nodes, err := l.rack.Nodes(l)
	names, silent = map[api.NodeID]string{}, map[string]time.Time{}
	for i := range nodes {
		n := &nodes[i]
		names[n.ID] = cmp.Or(n.Name, string(n.ID))
		if n.Status != api.NodeReady {
			silent[names[n.ID]] = n.Since
		}
	}
	return names, silent, err
}

// eventsShown is how many events a page shows.
const eventsShown = 200

// showEvents shows the last events of an app or of the rack, newest first.
func showEvents(l *call) (*page, error) {
	var events []api.Event
	people := l.query("by") == "people"
	query := client.EventQuery{App: l.app(), Past: true}
	if !people {
		query.Last = eventsShown
	}
	err := l.rack.Events(l, query, func(e api.Event) error {
		if !people || byUser(e.Actor) {
			events = append(events, e)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.Reverse(events)
	title := "Events"
	if l.app() != "" {
		title = l.title(title)
	}
	return &page{Title: title, Tab: "events", Parts: []part{{ID: "events", Data: map[string]any{
		"Events": events[:min(len(events), eventsShown)], "App": l.app(), "People": people,
	}}}}, nil
}

// byUser reports whether a user has caused an event, and not the rack or a machine.
func byUser(actor string) bool {
	return actor != "" && actor != "rack" && !strings.Contains(actor, "/")
}
