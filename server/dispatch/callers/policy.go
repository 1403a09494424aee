// Package callers reads from the state who may call whom, and relates that to the calls that nodes have counted.
package callers

import (
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
)

// Reader reads policies. For a later state, it reads only what has changed. Only Secrets must be set.
type Reader struct {
	Secrets func(*api.Release) (api.ReleaseSecrets, error)

	apps    map[api.AppName]isolation.App     // without Linked
	shared  map[api.AppName]bool              // the apps that are shared resources
	origins map[api.AppName]api.AppName       // the app of each preview, whose settings may put that behind a login
	targets map[*api.Release][]api.ServiceKey // where the variables of a release lead; a rename replaces its record
}

// Policy returns the policy of a state that differs from the last one by some changes. After an error, the policy only
// lacks the links of a release that could not be decrypted.
func (r *Reader) Policy(v *state.View, ch state.Changes) (isolation.Policy, error) {
	if ch.All || r.apps == nil {
		r.apps, r.shared = map[api.AppName]isolation.App{}, map[api.AppName]bool{}
		r.origins = map[api.AppName]api.AppName{}
		for a := range v.Apps() {
			r.read(v, a.Name)
		}
	}
	for name := range ch.Apps {
		r.read(v, name)
	}
	for preview, origin := range maps.Clone(r.origins) {
		if ch.Apps[origin] {
			r.read(v, preview)
		}
	}
	p := isolation.Policy{Closed: v.Rack().Closed, ByDefault: v.ClosedByDefault(), Apps: maps.Clone(r.apps)}
	if !p.Guards() {
		return isolation.Policy{}, nil
	}
	if len(r.shared) == 0 { // so no release must be decrypted
		r.targets = nil
		return p, nil
	}
	err := r.link(v, &p)
	return p, err
}

// read reads the part of one app.
func (r *Reader) read(v *state.View, name api.AppName) {
	delete(r.apps, name)
	delete(r.shared, name)
	delete(r.origins, name)
	a, ok := v.App(name)
	if !ok {
		return
	}
	if a.Preview != nil {
		r.origins[name] = a.Preview.App
	}
	app := isolation.App{Closed: a.Closed, Confined: a.Confined || a.Trial, Offline: a.Trial}
	if t := v.TeamOf(name); t != nil {
		app.Team, app.Series = t.Name, t.Quota.SeriesMax()
	}
	releases := running(v, a)
	app.Allow = allowLists(releases)
	if v.ClosedByDefault() {
		app.Services, app.Allowances = declared(releases, v.BehindLogin(name)), allowances(a)
	}
	if app.Closed || app.Confined || app.Allow != nil || app.Team != "" || app.Services != nil || app.Allowances != nil {
		r.apps[name] = app
	}
	if release, ok := v.Release(v.TargetRelease(a)); ok && onlyResource(release) {
		r.shared[name] = true
	}
}

// allowLists returns the list of each service that has one; nil for none. A service has the list of the first release.
// One that this release lacks keeps its list while it is being stopped.
func allowLists(releases []*api.Release) (lists map[api.ServiceName][]api.AppName) {
	seen := map[api.ServiceName]bool{}
	for _, release := range releases {
		for i := range release.Services {
			s := &release.Services[i]
			if s.Closed && !seen[s.Name] {
				if lists == nil {
					lists = map[api.ServiceName][]api.AppName{}
				}
				lists[s.Name] = s.Allow
			}
			seen[s.Name] = true
		}
	}
	return lists
}

// running returns the releases of which an app may have processes, first the one that it is moving to.
func running(v *state.View, a *api.App) (releases []*api.Release) {
	ids := []api.ReleaseID{v.TargetRelease(a), a.Release}
	if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() {
		ids = append(ids, d.Release)
	}
	for _, id := range ids {
		if r, ok := v.Release(id); ok && !slices.Contains(releases, r) {
			releases = append(releases, r)
		}
	}
	return releases
}

// Shared reports whether a service is a shared resource: all that its app consists of.
func Shared(v *state.View, k api.ServiceKey) bool {
	a, ok := v.App(k.App)
	if !ok {
		return false
	}
	r, ok := v.Release(v.TargetRelease(a))
	return ok && onlyResource(r) && r.Services[0].Name == k.Service
}

func onlyResource(r *api.Release) bool { return len(r.Services) == 1 && r.Services[0].Resource != "" }

// link adds to each shared resource that is closed the apps that have its URL. Anybody can write a URL, so a link does
// not lead into a team.
func (r *Reader) link(v *state.View, p *isolation.Policy) (failed error) {
	cached := r.targets
	r.targets = make(map[*api.Release][]api.ServiceKey, len(cached))
	for a := range v.Apps() {
		for _, release := range running(v, a) {
			targets, known := cached[release]
			if !known {
				secrets, err := r.Secrets(release)
				if err != nil {
					failed = errors.Join(failed, err)
					continue
				}
				targets = Targets(secrets.Env)
			}
			r.targets[release] = targets
			for _, k := range targets {
				to := p.Apps[k.App]
				if to.Team != "" && to.Team != a.Team {
					continue
				}
				if k.App != a.Name && p.ClosedBy(k) != isolation.None && Shared(v, k) && !slices.Contains(to.Linked, a.Name) {
					to.Linked = append(to.Linked, a.Name)
					p.Apps[k.App] = to
				}
			}
		}
	}
	return failed
}

// Targets returns the resources of which an environment has a URL, see api.LeadsTo.
func Targets(env map[string]string) (targets []api.ServiceKey) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		u, err := url.Parse(env[name])
		if err != nil {
			continue
		}
		labels := strings.Split(u.Hostname(), ".")
		if service := api.ServiceName(labels[0]); len(labels) > 1 && service.Resource().Service() == service {
			targets = append(targets, api.ServiceKey{App: api.AppName(labels[1]), Service: service})
		}
	}
	return targets
}
