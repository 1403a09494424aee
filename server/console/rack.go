package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// nodeRow is a node with what it runs.
type nodeRow struct {
	api.Node
	Used api.Amount
	Runs []appCount
}

// appCount is how many processes of an app a node runs.
type appCount struct {
	App api.AppName
	N   int
}

// Free returns what new processes can reserve.
func (n *nodeRow) Free() api.Amount { return n.Available().Sub(n.Used) }

// State returns the status of a node in a word.
func (n *nodeRow) State() string {
	switch {
	case n.Status == api.NodeDown:
		return "down"
	case n.Draining:
		return "draining"
	case n.Cordoned:
		return "cordoned"
	}
	return "ready"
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

// showRack shows the whole rack: what is wrong, what runs where, and what is free.
func showRack(l *call) (*page, error) {
	info, err := l.rack.Rack(l)
	if err != nil {
		return nil, err
	}
	servers, err := l.rack.Servers(l)
	if err != nil {
		return nil, err
	}
	filter := strings.ToLower(l.query("find"))
	nodes, moreNodes, err := l.nodeRows(filter)
	if err != nil {
		return nil, err
	}
	wrong, err := l.wrong("")
	if err != nil {
		return nil, err
	}
	apps, moreApps, err := l.appRows(filter, wrong)
	if err != nil {
		return nil, err
	}
	return &page{Title: "Rack " + info.Name, Tab: "rack", Parts: []part{
		{ID: "rack-head", Data: map[string]any{"Rack": info, "Find": l.query("find")}},
		{ID: "troubles", Data: wrong},
		{ID: "apps", Data: map[string]any{"Apps": apps, "More": moreApps, "Find": filter, "Deploys": l.deploys()}},
		{ID: "nodes", Data: map[string]any{"Nodes": nodes, "More": moreNodes, "Find": filter}},
		{ID: "servers", Data: servers},
	}}, nil
}

// nodeRows returns the nodes whose names contain a text, those that are down first, and how many more there are.
func (l *call) nodeRows(filter string) (rows []nodeRow, more int, err error) {
	nodes, err := l.rack.Nodes(l)
	if err != nil {
		return nil, 0, err
	}
	nodes = slices.DeleteFunc(nodes, func(n api.Node) bool {
		return !strings.Contains(strings.ToLower(n.Name+" "+string(n.ID)+" "+string(n.Pool)), filter)
	})
	slices.SortFunc(nodes, func(a, b api.Node) int {
		return cmp.Or(cmp.Compare(a.Status, b.Status), cmp.Compare(a.Name, b.Name)) // down is before ready
	})
	shown := nodes[:min(len(nodes), appsShown)]
	for _, n := range shown {
		info, err := l.rack.Node(l, string(n.ID))
		if api.CodeOf(err) == api.CodeNotFound {
			continue // removed since then
		}
		if err != nil {
			return nil, 0, err
		}
		rows = append(rows, nodeRow{info.Node, info.Used, countApps(info.Processes)})
	}
	return rows, len(nodes) - len(shown), nil
}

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
func (l *call) appRows(filter string, w *wrong) (rows []appRow, more int, err error) {
	apps, err := l.rack.Apps(l)
	if err != nil {
		return nil, 0, err
	}
	apps = slices.DeleteFunc(apps, func(a api.AppInfo) bool { return !strings.Contains(string(a.Name), filter) })
	states := w.states(apps...)
	slices.SortFunc(states, func(a, b appState) int {
		return cmp.Or(order(b.Ails)-order(a.Ails), cmp.Compare(a.Name, b.Name))
	})
	shown := states[:min(len(apps), appsShown)]
	for _, a := range shown {
		services, err := l.rack.Services(l, a.Name)
		if err != nil && api.CodeOf(err) != api.CodeNotFound {
			return nil, 0, err
		}
		rows = append(rows, appRow{a, services})
	}
	return rows, len(apps) - len(shown), nil
}

// nodes returns the names of the nodes, and since when some of them do not answer, by name.
func (l *call) nodes() (names map[api.NodeID]string, silent map[string]time.Time, err error) {
	nodes, err := l.rack.Nodes(l)
	names, silent = map[api.NodeID]string{}, map[string]time.Time{}
	for i := range nodes {
		n := &nodes[i]
		names[n.ID] = cmp.Or(n.Name, string(n.ID))
		if n.Status == api.NodeDown {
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
		title += " of " + string(l.app())
	}
	return &page{Title: title, Tab: "events", Parts: []part{{ID: "events", Data: map[string]any{
		"Events": events[:min(len(events), eventsShown)], "App": l.app(), "People": people,
	}}}}, nil
}

// byUser reports whether a user has caused an event, and not the rack or a machine.
func byUser(actor string) bool {
	return actor != "" && actor != "rack" && !strings.Contains(actor, "/")
}
