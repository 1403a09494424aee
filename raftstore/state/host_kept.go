package state

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// keeper is an app that is deleted or being deleted, and so keeps its host names for as long as it keeps its name. No
// other app may take its addresses, and no app of another team may take its domains, except by a MoveHost.
type keeper struct {
	app      *api.App
	releases []api.Release
	added    []AddedDomain
}

// keepers returns the apps that keep their host names although they do not serve them.
func (v *View) keepers() (all []keeper) {
	if v.older().hostsAreUnreserved() {
		return nil
	}
	for name := range table.Values(v.deleting, "") {
		a, _ := v.App(api.AppName(name))
		k := keeper{app: a}
		for r := range v.Releases(a.Name) {
			k.releases = append(k.releases, *r)
		}
		for d := range v.AddedDomains(a.Name) {
			k.added = append(k.added, *d)
		}
		all = append(all, k)
	}
	for d := range v.DeletedApps() {
		all = append(all, keeper{&d.App, d.Releases, d.Domains})
	}
	return all
}

// domains returns the names that the app asked for in addition to its addresses.
func (k keeper) domains() (hosts []string) {
	for i := range k.releases {
		if k.releases[i].ID == k.app.Release {
			hosts = HostsOf(k.releases[i].Services)
		}
	}
	for _, d := range k.added {
		hosts = append(hosts, d.Host)
	}
	return hosts
}

// usesLabel reports whether a label is APP--SERVICE for a routed service in one of the app's releases.
func (k keeper) usesLabel(label string) bool {
	service, ok := strings.CutPrefix(label, string(k.app.Name)+labelSeparator)
	named := func(s api.ServiceSpec) bool { return s.Routed() && string(s.Name) == service }
	return ok && k.app.ShortAddresses &&
		slices.ContainsFunc(k.releases, func(r api.Release) bool { return slices.ContainsFunc(r.Services, named) })
}

// reservations has the names that deleted apps keep from one claimant.
type reservations struct {
	rackDomains []string
	// byName has the deleted apps, and byHost the domains that they keep.
	byName map[api.AppName][]*api.App
	byHost map[string][]*api.App
	// byWildcard has, for a wildcard, the apps that keep a name that it covers.
	byWildcard map[string][]*api.App
}

// reservationsAgainst returns what deleted apps keep from an app, or from the console if app is "". An app that has the
// name of a deleted one is its successor, and may take everything.
func (v *View) reservationsAgainst(app api.AppName) *reservations {
	r := &reservations{rackDomains: v.rack.Domains(), byName: map[api.AppName][]*api.App{},
		byHost: map[string][]*api.App{}, byWildcard: map[string][]*api.App{}}
	claimant, exists := v.App(app)
	var inherited []string
	for _, k := range v.keepers() {
		if k.app.Name == app {
			inherited = append(inherited, k.domains()...)
			continue
		}
		r.byName[k.app.Name] = append(r.byName[k.app.Name], k.app)
		for _, domain := range r.rackDomains {
			r.byWildcard["*."+domain] = append(r.byWildcard["*."+domain], k.app)
		}
		if exists && claimant.Team == k.app.Team {
			continue
		}
		for _, host := range k.domains() {
			r.byHost[host] = append(r.byHost[host], k.app)
			r.byWildcard[wildcardOver(host)] = append(r.byWildcard[wildcardOver(host)], k.app)
		}
	}
	for _, host := range inherited { // also if a deleted app of another team had it earlier
		delete(r.byHost, host)
	}
	return r
}

// wildcardOver returns the wildcard that covers a name. For a wildcard, that is the wildcard itself.
func wildcardOver(host string) string {
	_, parent, _ := strings.Cut(host, ".")
	return "*." + parent
}

// of returns the deleted apps that keep a name, or one that overlaps it.
func (r *reservations) of(host string) []*api.App {
	all := slices.Concat(r.byHost[host], r.byHost[wildcardOver(host)], r.byWildcard[host])
	for _, domain := range r.rackDomains {
		below, ok := strings.CutSuffix(host, "."+domain)
		if !ok {
			continue
		}
		all = append(all, r.byName[api.AppName(below[strings.LastIndexByte(below, '.')+1:])]...)
		if name, _, isLabel := strings.Cut(below, labelSeparator); isLabel && !strings.Contains(below, ".") {
			for _, a := range r.byName[api.AppName(name)] {
				if a.ShortAddresses {
					all = append(all, a)
				}
			}
		}
	}
	return all
}

// KeptFrom returns the deleted apps that keep a name from an app, because it is theirs or overlaps one of theirs. It
// returns none if the name has an owner.
func (v *View) KeptFrom(app api.AppName, host string) []*api.App {
	if v.Host(host).App != "" {
		return nil
	}
	return v.reservationsAgainst(app).of(host)
}

// keepsLabel reports whether a deleted app keeps a label from the service of another app that would otherwise get it.
func (v *View) keepsLabel(label string) bool {
	for d := range v.DeletedAppsNamed(api.AppName(label)) {
		if d.KeepsLabel {
			return true
		}
	}
	return false
}

// settleWaiting gives the names without an owner to the apps that wait for them, after a reservation has ended or an
// app has got the name of a deleted one.
func (c *change) settleWaiting() {
	if c.older().hostsAreUnreserved() {
		return
	}
	var waiting []*Host
	for h := range c.Hosts() {
		if h.App == "" {
			waiting = append(waiting, h)
		}
	}
	for _, h := range waiting {
		c.settleHost(h.Name, "")
	}
}
