package console

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// copyRow is a process as a page shows it.
type copyRow struct {
	api.ProcessInfo
	// Silent is since when its node does not answer, so that the state is an old one; zero if it answers.
	Silent time.Time
	Number int // of its release
	// Enter means that the caller may open a shell in it.
	Enter bool
}

// State describes how far the process is, as far as the rack knows.
func (c *copyRow) State() string {
	if !c.Silent.IsZero() {
		return "no word"
	}
	return stateOf(&c.ProcessInfo)
}

// serviceRow is a service with its copies.
type serviceRow struct {
	api.ServiceInfo
	Copies []copyRow
}

// copiesShown limits the copies of a service on its page. Those that are not ready come first.
const copiesShown = 30

// More returns how many copies are not shown.
func (s *serviceRow) More() int { return max(0, len(s.Copies)-copiesShown) }

// Shown returns the copies to show.
func (s *serviceRow) Shown() []copyRow { return s.Copies[:min(len(s.Copies), copiesShown)] }

// releaseNumbers returns the numbers of the releases of the app.
func (l *call) releaseNumbers() (map[api.ReleaseID]int, error) {
	releases, err := l.rack.Releases(l, l.app())
	numbers := map[api.ReleaseID]int{}
	for i := range releases {
		numbers[releases[i].ID] = releases[i].Number
	}
	return numbers, err
}

// showApp shows an app: what runs, how much it does, and what it consists of.
func showApp(l *call) (*page, error) {
	app, err := l.rack.App(l, l.app())
	if err != nil {
		return nil, err
	}
	numbers, err := l.releaseNumbers()
	if err != nil {
		return nil, err
	}
	deployments, err := l.rack.Deployments(l, l.app())
	if err != nil {
		return nil, err
	}
	services, others, err := l.services(numbers)
	if err != nil {
		return nil, err
	}
	resources, err := l.rack.Resources(l, l.app())
	if err != nil {
		return nil, err
	}
	timers, err := l.rack.Timers(l, l.app())
	if err != nil {
		return nil, err
	}
	wrong, err1 := l.wrong(l.app())
	doing, err2 := l.operations()
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	last := deployments[:min(len(deployments), 6)]
	return &page{Title: string(app.Name), Tab: "app", Parts: []part{
		{ID: "app-head", Data: l.appHead(wrong.states(app)[0], numbers, deployments, services)},
		{ID: "troubles", Data: wrong},
		{ID: "operations", Data: doing},
		{ID: "services", Data: map[string]any{"App": app.Name, "Services": services, "Deploys": l.deploys(), "Wrong": wrong}},
		{ID: "load", Data: l.graphs(deployments, numbers)},
		{ID: "others", Data: map[string]any{"App": app.Name, "Others": others}},
		{ID: "recent", Side: true, Data: map[string]any{"App": app.Name, "Deployments": last, "Numbers": numbers}},
		{ID: "resources", Side: true, Data: map[string]any{"App": app.Name, "Resources": resources, "Wrong": wrong}},
		{ID: "timers", Side: true, Data: map[string]any{"App": app.Name, "Timers": timers, "Deploys": l.deploys()}},
	}}, nil
}

// appHead returns what the top of the page of an app says.
func (l *call) appHead(app appState, numbers map[api.ReleaseID]int, deployments []api.Deployment,
	services []serviceRow) map[string]any {
	head := map[string]any{"App": app, "Number": numbers[app.Release], "Services": services, "Numbers": numbers,
		"Deploys": l.deploys()}
	if len(deployments) > 0 {
		head["Last"] = deployments[0]
	}
	for _, d := range deployments {
		if d.Release == app.Release && d.Status == api.DeploySucceeded {
			head["Live"] = d
			break
		}
	}
	return head
}

// services returns the services of the app with their copies, and its other processes.
func (l *call) services(numbers map[api.ReleaseID]int) (services []serviceRow, others []copyRow, err error) {
	infos, err := l.rack.Services(l, l.app())
	if err != nil {
		return nil, nil, err
	}
	processes, err := l.rack.Processes(l, client.ProcessFilter{App: l.app()})
	if err != nil {
		return nil, nil, err
	}
	var silent map[string]time.Time
	rack, err := l.rackInfo()
	if err == nil && rack.Status != "running" { // a node is down; the list of all can be long
		_, silent, err = l.nodes()
	}
	if err != nil {
		return nil, nil, err
	}
	copies := map[api.ServiceName][]copyRow{}
	for _, p := range processes {
		row := copyRow{p, silent[p.Node], numbers[p.Release], l.enters(&p)}
		if p.Kind == api.KindService {
			copies[p.Service] = append(copies[p.Service], row)
		} else {
			others = append(others, row)
		}
	}
	for _, info := range infos {
		rows := copies[info.Name]
		slices.SortFunc(rows, func(a, b copyRow) int {
			return cmp.Or(order(a.Ready)-order(b.Ready), a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
		})
		services = append(services, serviceRow{info, rows})
		delete(copies, info.Name)
	}
	for _, rows := range copies { // of resources, or of services that the release has no more
		others = append(others, rows...)
	}
	slices.SortFunc(others, func(a, b copyRow) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
	})
	return services, others, nil
}

// order sorts false before true.
func order(b bool) int {
	if b {
		return 1
	}
	return 0
}

// showWhy shows the chain of causes that led to the state of an object.
func showWhy(l *call) (*page, error) {
	of := l.query("of")
	why, err := l.rack.Why(l, l.app(), of)
	if err != nil {
		return nil, err
	}
	services, err := l.rack.Services(l, l.app())
	if err != nil {
		return nil, err
	}
	return &page{Title: "Why " + cmp.Or(of, string(l.app())), Tab: "why", Parts: []part{
		{ID: "why", Data: map[string]any{"App": l.app(), "Of": of, "Why": why, "Services": services}},
		{ID: "troubles", Data: &wrong{All: why.Troubles, App: l.app()}},
		{ID: "failure", Data: map[string]any{"App": l.app(), "Failure": why.Failed, "Hint": why.Failed.PortHint()}},
	}}, nil
}
