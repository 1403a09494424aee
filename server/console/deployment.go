package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// stations are the steps of a process on its way to its first request.
var stations = []string{"placed", "pulled", "started", "healthy", "ready"}

// track is how far a process has come.
type track struct {
	copyRow
	Done   int  // stations that it has passed
	Failed bool // it goes no further
}

// Stations returns for each station whether it is done, now, failed or to come.
func (t *track) Stations() []string {
	out := make([]string, len(stations))
	for i := range out {
		switch {
		case i < t.Done:
			out[i] = "done"
		case i > t.Done:
			out[i] = "todo"
		case t.Failed:
			out[i] = "stop"
		default:
			out[i] = "now"
		}
	}
	return out
}

// trackOf returns how far a process has come.
func trackOf(row copyRow) track {
	t := track{copyRow: row}
	switch p := &row.ProcessInfo; {
	case p.Ready, p.Status == "complete":
		t.Done = len(stations)
	case p.Health == api.HealthHealthy:
		t.Done = 4
	case !p.Started.IsZero():
		t.Done = 3
	case p.Status == "starting":
		t.Done = 2
	case p.Node != "":
		t.Done = 1
	}
	t.Failed = !row.Ended.IsZero() || slices.Contains([]string{"unhealthy", "crashed", "failed", "lost", "stopped"},
		row.Status)
	return t
}

// errFirst ends a stream after its first message.
var errFirst = errors.New("one is enough")

// update returns the state of a deployment with its processes.
func (l *call) update(id string) (u api.DeploymentUpdate, err error) {
	ctx, cancel := context.WithCancel(l)
	defer cancel() // ends the stream
	err = l.rack.WatchDeployment(ctx, l.app(), id, func(now api.DeploymentUpdate) error {
		u = now
		return errFirst
	})
	if errors.Is(err, errFirst) {
		err = nil
	}
	return u, err
}

// showDeployment shows how a deployment goes, or went.
func showDeployment(l *call) (*page, error) {
	u, err := l.update(l.r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	numbers, err := l.releaseNumbers()
	if err != nil {
		return nil, err
	}
	nodes, silent, err := l.nodes()
	if err != nil {
		return nil, err
	}
	app, err := l.rack.App(l, l.app())
	if err != nil {
		return nil, err
	}
	d := &u.Deployment
	var tracks []track
	for _, p := range u.Processes {
		if p.Release == d.Release && p.KeptFrom == "" {
			tracks = append(tracks, trackOf(copyRow{p, silent[p.Node], numbers[p.Release], l.enters(&p)}))
		}
	}
	if d.Status == api.DeploySucceeded {
		tracks = nil // the receipt says more
	}
	slices.SortStableFunc(tracks, func(a, b track) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	head := map[string]any{
		"App": app.Name, "Deployment": d, "Number": numbers[d.Release], "Previous": numbers[d.Previous], "Says": says(&u),
		"Newest": app.Deployment == d.ID, "Active": app.Release == d.Release, "Deploys": l.deploys(), "Services": u.Services,
		"Seen": app.Deployment, "Hint": d.Failure.Hint(), "URLs": urlsOf(&u, &app),
	}
	var log *deployedBuild
	if r, err := l.rack.Release(l, l.app(), string(d.Release)); err == nil { // the rack may have it no more
		build, _ := l.build(r.Build) // the page can do without it
		l.addRelease(head, &r, build)
		log = l.deployedBuild(&r, &build, numbers)
	}
	if err := l.addVariables(head, d, &app); err != nil {
		return nil, err
	}
	return &page{Title: fmt.Sprintf("%s v%d %s", app.Name, numbers[d.Release], d.Status), Tab: "deployments",
		Parts: []part{
			{ID: "deployment-head", Data: head},
			{ID: "failure", Data: map[string]any{"App": app.Name, "Failure": d.Failure, "Told": true}},
			{ID: "canaries", Data: map[string]any{"App": app.Name, "Canaries": u.Canaries, "Deploys": l.deploys(),
				"Seen": shares(&u)}},
			{ID: "plan", Data: showPlan(d.Plan, d.DetachBackup)},
			{ID: "tracks", Data: map[string]any{"App": app.Name, "Tracks": tracks, "Stations": stations,
				"Ended": d.Status.Ended()}},
			{ID: "changed-variables", Data: head},
			{ID: "deployment-build", Data: log},
			{ID: "route-changes", Data: l.compareRoutes(d)},
			{ID: "receipt", Data: map[string]any{"Receipt": d.Receipt, "Nodes": nodes, "Began": d.Created}},
			{ID: "ways", Side: true, Data: head},
		}}, nil
}

// addRelease adds to the data of a page what the deployed release consists of.
func (l *call) addRelease(data map[string]any, r *api.ReleaseInfo, build api.BuildInfo) {
	source := history{builds: []api.BuildInfo{build}}
	data["Notes"], data["Stopped"], data["Build"], data["Change"] = r.Notes, r.Stopped, r.Build, source.ofRelease(r)
	if r.Status != "" {
		data["Behind"] = l.newerCode(r)
	}
}

// urlsOf returns the URLs at which a deployment's release is served, or is about to be.
func urlsOf(u *api.DeploymentUpdate, app *api.AppInfo) (urls []string) {
	if u.Deployment.Status != api.DeployRunning && (app.Release != u.Deployment.Release || app.Status == "stopped") {
		return nil
	}
	for i := range u.Services {
		if u.Services[i].URL != "" {
			urls = append(urls, u.Services[i].URL)
		}
	}
	return urls
}

// addVariables adds to the data of a page which variables a deployment changes, and which its button would change.
func (l *call) addVariables(data map[string]any, d *api.Deployment, app *api.AppInfo) (err error) {
	if d.Previous == "" {
		return nil
	}
	if data["Changed"], err = l.changedVariables(d.Previous, d.Release); err != nil || app.Release != d.Release {
		return err
	}
	data["Variables"], err = l.changedVariables(d.Release, d.Previous)
	return err
}

// says describes the progress of a deployment in a sentence, for screen readers too.
func says(u *api.DeploymentUpdate) string {
	d := &u.Deployment
	if d.Status.Ended() {
		return string(d.Status)
	}
	var parts []string
	for i := range u.Services {
		s := &u.Services[i]
		ready := 0
		for _, p := range u.Processes {
			if p.Service == s.Name && p.Release == d.Release && p.Ready && p.Kind == api.KindService {
				ready++
			}
		}
		parts = append(parts, fmt.Sprintf("%s %d of %d", s.Name, ready, s.Count))
	}
	if len(parts) == 0 {
		return string(d.Status)
	}
	return "ready: " + strings.Join(parts, ", ")
}

// newerCode is code that an app does not run: a commit that has failed, or else a release with a newer build.
type newerCode struct {
	App     api.AppName
	Commit  *api.Commit
	Release *api.ReleaseInfo
	Deploys bool
}

// newerCode returns what the deployed release r leaves out.
func (l *call) newerCode(r *api.ReleaseInfo) newerCode {
	code := newerCode{App: l.app(), Commit: r.FailedCommit, Deploys: l.deploys()}
	if newest, err := l.rack.Release(l, l.app(), ""); err == nil && newest.Status == "" && newest.Number > r.Number &&
		newest.Build != r.Build {
		code.Release = &newest
	}
	return code
}
