package console

import (
	"cmp"
	"context"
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
		return "no response"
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

// Shell returns a copy in which the caller can open a shell; "" if there is none.
func (s *serviceRow) Shell() api.ProcessID {
	return lookUp(s.Copies, true, func(c *copyRow) bool { return c.Ready && c.Enter }).ID
}

// databaseCard is a resource with the services that use it.
type databaseCard struct {
	databaseRow
	Users []api.ServiceName
}

// overview is the data of the parts of the first page of an app.
type overview struct {
	App   appState
	Wrong *wrong
	// Live is the change that runs, and Last the newest one; nil for none.
	Live, Last *changeRow
	Recent     []changeRow
	Services   []serviceRow
	Databases  []databaseCard
	Others     []copyRow
	Loads      *loads
	// Build is the one that runs, with the end of its log; nil for none.
	Build   *api.BuildInfo
	Log     buildLog
	Timers  []api.TimerInfo
	Jobs    int
	Deploys bool
}

// Told reports whether a trouble tells of the failure of the last change.
func (o *overview) Told() bool {
	return slices.ContainsFunc(o.Wrong.All, func(t api.Trouble) bool {
		return t.Kind == api.TroubleDeployment || t.Kind == api.TroubleBuild || t.Kind == api.TroubleGit
	})
}

// Copies counts the processes of the app.
func (o *overview) Copies() int {
	n := len(o.Others)
	for i := range o.Services {
		n += len(o.Services[i].Copies)
	}
	return n
}

// showApp shows an app: what it consists of, what runs, and how much that does.
func showApp(l *call) (*page, error) {
	h, err := l.history()
	if err != nil {
		return nil, err
	}
	o, rows := &overview{Deploys: l.deploys(), Build: h.building()}, h.rows()
	var errs [6]error
	o.Services, o.Others, errs[0] = l.services(h.numbers())
	o.Databases, errs[1] = l.databaseCards(o.Services)
	o.Timers, errs[2] = l.rack.Timers(l, l.app())
	o.Wrong, errs[3] = l.wrong(l.app())
	o.Jobs, errs[4] = l.countJobs()
	doing, err := l.operations()
	if err = firstError(firstError(errs[:]...), err); err != nil {
		return nil, err
	}
	o.App, o.Recent = o.Wrong.states(h.app)[0], rows[:min(len(rows), 5)]
	if len(rows) > 0 {
		o.Last = &rows[0]
	}
	if i := slices.IndexFunc(rows, func(r changeRow) bool { return r.State == "live" }); i >= 0 {
		o.Live = &rows[i]
	}
	if h.app.Release != "" && h.app.Status != "stopped" {
		o.Loads = l.graphs(h.deployments, h.numbers())
	}
	if o.Build != nil {
		o.Log = l.logEnd(o.Build.ID)
	}
	doing.Shown = slices.DeleteFunc(doing.Shown, isChange)
	return &page{Title: string(l.app()), Tab: "app", Busy: o.Build != nil, Parts: []part{
		{ID: "app-head", Data: o}, {ID: "troubles", Data: o.Wrong}, {ID: "building", Data: o},
		{ID: "operations", Data: doing}, {ID: "cards", Data: o}, {ID: "services", Data: o}, {ID: "load", Data: o.Loads},
		{ID: "requests", Data: o.Loads},
		{ID: "recent", Side: true, Data: o}, {ID: "timers", Side: true, Data: o},
		{ID: "add-work", Side: true, Data: o},
	}}, nil
}

// isChange reports whether the head of the page tells of an operation.
func isChange(op api.Operation) bool {
	return (op.Kind == api.OpDeployment || op.Kind == api.OpStop || op.Kind == api.OpBuild) && op.WaitsFor == nil
}

// logEnd returns the last lines of a build that runs. If they take long, the page does without them.
func (l *call) logEnd(id api.BuildID) buildLog {
	const lines = 12
	patience := l.hurry
	if l.streams() {
		patience = time.Second
	}
	ctx, cancel := context.WithTimeout(l, patience)
	defer cancel()
	log, _ := l.buildLog(ctx, id, lines)
	return log
}

func (l *call) databaseCards(services []serviceRow) (cards []databaseCard, err error) {
	resources, err := l.rack.Resources(l, l.app())
	if len(resources) == 0 {
		return nil, err
	}
	records, err1 := l.rack.VolumeRecords(l, l.app())
	backups, err2 := l.rack.Backups(l, l.app())
	for _, r := range resources {
		card := databaseCard{databaseRow: databaseOf(&r, records, backups, nil)}
		for i := range services {
			if slices.Contains(services[i].Uses, r.Name) {
				card.Users = append(card.Users, services[i].Name)
			}
		}
		cards = append(cards, card)
	}
	return cards, firstError(err1, err2)
}

// domainsShown limits the domains on the card of a service. The page Domains has all.
const domainsShown = 3

// addedDomains returns the host names that were added without a release. The page can do without them.
func (l *call) addedDomains() map[api.ServiceName][]string {
	all, _ := l.rack.Domains(l, l.app())
	added := map[api.ServiceName][]string{}
	for _, d := range all {
		if d.Added && d.App == l.app() {
			added[d.Service] = append(added[d.Service], d.Host)
		}
	}
	return added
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
	added := l.addedDomains()
	for _, info := range infos {
		info.Domains, _ = first(append(info.Domains, added[info.Name]...), domainsShown)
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
	return &page{Title: "Diagnosis of " + cmp.Or(of, string(l.app())), Tab: "why", Parts: []part{
		{ID: "why", Data: map[string]any{"App": l.app(), "Of": of, "Why": why, "Services": services}},
		{ID: "troubles", Data: &wrong{All: why.Troubles, App: l.app(), fixes: l.fixes}},
		{ID: "failure", Data: map[string]any{"App": l.app(), "Failure": why.Failed, "Hint": why.Failed.Hint()}},
	}}, nil
}
