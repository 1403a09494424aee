package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/edge/domains"
)

// ListDomains lists the host names of the apps that the caller may see, and those that such an app waits for. If an
// app is named, it lists only those of this app.
func (s *Server) ListDomains(ctx context.Context, r *pb.AppRequest) ([]api.Domain, error) {
	_, list, err := s.domainsOf(ctx, r)
	return list, err
}

// domainsOf returns the list of ListDomains, and the state that it is from.
func (s *Server) domainsOf(ctx context.Context, r *pb.AppRequest) (*state.View, []api.Domain, error) {
	v, err := s.read(ctx)
	if err == nil && r.GetApp() != "" {
		_, err = s.findApp(ctx, v, r.GetApp())
	}
	if err != nil {
		return nil, nil, err
	}
	visible := func(app api.AppName) bool {
		return app != "" && (r.GetApp() == "" || r.GetApp() == string(app)) && s.cfg.Callers.Visible(ctx, app)
	}
	list := []api.Domain{}
	for _, d := range domainsIn(v) {
		if visible(d.App) || visible(d.To) || slices.ContainsFunc(d.Others, visible) {
			list = append(list, d)
		}
	}
	return v, list, nil
}

// domainsIn lists all host names: first those with a route, in the order of the route table, then those that have none
// yet.
func domainsIn(v *state.View) []api.Domain {
	l, t := domainList{v: v, at: map[string]int{}}, v.RouteTable()
	routed := map[api.ServiceKey]bool{}
	for _, route := range t.Routes {
		routed[route.Key] = len(route.Hosts) > 0
		for _, host := range route.Hosts {
			l.add(host, route.Key)
		}
		for _, r := range route.Redirects {
			if d, first := l.add(r.From, route.Key); first {
				d.RedirectTo = r.To
			}
		}
	}
	for _, added := range t.Added {
		for _, host := range added.Hosts {
			d, first := l.add(host, added.Key)
			d.Added = true
			if first && !routed[added.Key] {
				d.Problem = fmt.Sprintf("service %s is gone or internal; add the name again, with another one", added.Key.Service)
			}
		}
	}
	l.addPaths(t.Routes)
	for h := range v.Hosts() {
		if _, listed := l.at[h.Name]; !listed {
			l.list = append(l.list, domain(v, h.Name))
		}
	}
	return l.list
}

// domainList is a list of host names that has each once.
type domainList struct {
	v    *state.View
	list []api.Domain
	at   map[string]int
}

// add returns the entry of a host name, and whether it is new. If the rack has no owners of names, the first app
// answers.
func (l *domainList) add(host string, key api.ServiceKey) (d *api.Domain, first bool) {
	if i, taken := l.at[host]; taken {
		if d = &l.list[i]; d.App != key.App {
			d.Others = append(d.Others, key.App)
		}
		return d, false
	}
	l.at[host], l.list = len(l.list), append(l.list, domain(l.v, host))
	d = &l.list[len(l.list)-1]
	d.App, d.Service = key.App, key.Service
	return d, true
}

// addPaths adds the paths to their host names. Those without a host are not repeated for each added name.
func (l *domainList) addPaths(routes []api.Route) {
	mains := map[api.AppName][]string{}
	for _, route := range routes {
		if route.Main {
			mains[route.Key.App] = route.Hosts
		}
	}
	for _, route := range routes {
		for _, p := range route.Paths {
			hosts := []string{p.Host}
			if p.Host == "" {
				hosts = mains[route.Key.App]
			}
			for _, host := range hosts {
				d, _ := l.add(host, api.ServiceKey{App: route.Key.App})
				d.Paths = append(d.Paths, api.DomainPath{Path: p.Path, Service: route.Key.Service})
			}
		}
	}
}

func domain(v *state.View, host string) api.Domain {
	h := v.Host(host)
	d := api.Domain{Host: host, App: h.App, Since: h.Since, To: h.To, Others: slices.Clone(h.Asks)}
	d.Service = v.HostService(h.App, host)
	return d
}

// checkHosts returns an error if another app has one of the host names that an app needs, or if a service names a
// certificate that the rack does not have.
func (s *Server) checkHosts(ctx context.Context, v *state.View, app api.AppName, services []api.ServiceSpec) error {
	if err := checkCertificates(v, services); err != nil {
		return err
	}
	return checkHosts(v, app, services, func(a api.AppName) bool { return s.cfg.Callers.Visible(ctx, a) })
}

// checkHosts returns an error if another app has one of the host names or ports of services. It names that app only if
// visible allows it. A nil visible allows all.
func checkHosts(v *state.View, app api.AppName, services []api.ServiceSpec, visible func(api.AppName) bool) error {
	c := v.HostConflict(app, services)
	if c == nil {
		if err := checkPorts(v, app, services, visible); err != nil {
			return err
		}
		return checkRedirects(v, app, services)
	}
	if c.Owner == "" || visible == nil || visible(c.Owner) {
		return c.APIError(v, app, services)
	}
	return hostTaken(c.Host)
}

func checkPorts(v *state.View, app api.AppName, services []api.ServiceSpec, visible func(api.AppName) bool) error {
	owner, err := v.PortConflict(app, services)
	switch {
	case err == nil:
		return nil
	case owner == "" || visible == nil || visible(owner):
		return err
	}
	return api.Errorf(api.CodeConflict,
		"a port of a balancer belongs to an app that your token cannot access; choose another port, or ask an admin of the rack")
}

// checkRedirects returns an error if the redirects of services lead in a circle, also through those of other apps.
func checkRedirects(v *state.View, app api.AppName, services []api.ServiceSpec) error {
	next := func(host string) string {
		if to, found := api.RedirectOf(services, host); found {
			return to
		}
		_, parent, _ := strings.Cut(host, ".")
		owner := cmp.Or(v.Host(host).App, v.Host("*."+parent).App)
		if a, ok := v.App(owner); ok && owner != app {
			if r, ok := v.Release(a.Release); ok {
				to, _ := api.RedirectOf(r.Services, host)
				return to
			}
		}
		return ""
	}
	for i := range services {
		for _, r := range services[i].Redirects {
			if way := hostname.Loop(r.From, next); way != "" {
				return api.Errorf(api.CodeConflict,
					"redirects lead in a circle: %s; let one of the hosts answer: write it under domain", way)
			}
		}
	}
	return nil
}

// hostTaken returns the error for a host name whose owner the caller may not see.
func hostTaken(host string) error {
	return api.Errorf(api.CodeConflict,
		"host %s belongs to an app that your token cannot access; ask an admin of the rack to move it", host)
}

// checkVisitors returns an error if a host would leave an app with gates for another one, or with "" for none. Its
// visitors could then get code that has not passed them. Whoever could remove the gates may do it.
func (s *Server) checkVisitors(ctx context.Context, v *state.View, to api.AppName, host string) error {
	owner, _ := v.OtherOwner(to, host)
	a, ok := v.App(owner)
	if ok && state.Gated(a, s.cfg.Now()) && !s.setsGates(ctx, v, a) {
		return api.Errorf(api.CodeDenied, "the gates of app %s guard the visitors of %s; ask an admin to take the name "+
			"from it, see: slipway pipeline -a %[1]s", a.Name, host)
	}
	return nil
}

// MoveDomain moves a host name to another app. The caller must have access to both, also if the first is deleted.
func (s *Server) MoveDomain(ctx context.Context, r *pb.MoveDomainRequest) (*api.Domain, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	host, problem := hostname.Parse(r.GetHost())
	if problem != nil {
		return nil, api.Errorf(api.CodeInvalid, "%q is not a host name: %w", r.GetHost(), problem)
	}
	if owner, _ := v.OtherOwner(a.Name, host); owner != "" && !s.cfg.Callers.Visible(ctx, owner) {
		return nil, hostTaken(host)
	}
	if t, limited := s.limitedToken(ctx, v); limited {
		if slices.ContainsFunc(v.KeptFrom(a.Name, host), func(deleted *api.App) bool { return !v.Reaches(t, deleted) }) {
			return nil, hostTaken(host)
		}
	}
	if err := s.checkVisitors(ctx, v, a.Name, host); err != nil {
		return nil, err
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "domain",
		state.MoveHost{Host: host, App: a.Name}); err != nil {
		return nil, err
	}
	return document(domain(s.cfg.Store.View(), host), nil)
}

// addedLookupsMax is how many added names one call looks up.
const addedLookupsMax = 200

// CheckDomains is like ListDomains, and looks up where each host name leads. An admin who asks for all apps also gets
// the names without an app that still lead to the rack: whoever deploys them next would get their visitors.
func (s *Server) CheckDomains(ctx context.Context, r *pb.AppRequest) ([]api.Domain, error) {
	v, list, err := s.domainsOf(ctx, r)
	if err != nil || s.cfg.Domains == nil {
		return list, err
	}
	owned := len(list)
	if r.GetApp() == "" && s.cfg.Callers.IsAdmin(ctx) {
		list = append(list, leftDomains(v, list)...)
	}
	s.inspect(ctx, v, list)
	left := slices.DeleteFunc(slices.Clone(list[owned:]), func(d api.Domain) bool { return !d.DNS.Here })
	return append(list[:owned:owned], left...), nil
}

// inspect fills in where each name leads, and its certificate: its own, or that of a wildcard if that lasts longer.
func (s *Server) inspect(ctx context.Context, v *state.View, list []api.Domain) {
	s.lookUp(ctx, v, list)
	certificates := certificatesByHost(v, s.cfg.Now())
	for i := range list {
		_, parent, _ := strings.Cut(list[i].Host, ".")
		own, wildcard := certificates[list[i].Host], certificates["*."+parent]
		if own == nil || wildcard != nil && wildcard.Until.After(own.Until) && own.Problem == "" {
			own = wildcard
		}
		list[i].Certificate = own
	}
}

// lookUp fills in where each name leads, but of many added names only the first.
func (s *Server) lookUp(ctx context.Context, v *state.View, list []api.Domain) {
	var names []domains.Name
	var checked []*api.Domain
	added := 0
	for i := range list {
		d, address := &list[i], ""
		if d.Added {
			if added++; added > addedLookupsMax {
				continue
			}
		}
		if service := cmp.Or(d.Service, v.HostService(d.App, d.Host)); d.App != "" && service != "" && v.Rack().Domain != "" {
			address = v.ActiveAddress(api.ServiceKey{App: d.App, Service: service})
		}
		names, checked = append(names, domains.Name{Host: d.Host, Address: address}), append(checked, d)
	}
	for i, found := range s.cfg.Domains.Check(ctx, v, names) {
		checked[i].DNS = &found.DomainDNS
	}
}

// leftDomains returns the names that the rack knows from certificates and deleted apps, and that no app has.
func leftDomains(v *state.View, list []api.Domain) (left []api.Domain) {
	known := map[string]bool{}
	for _, d := range list {
		known[d.Host] = true
	}
	add := func(hosts []string) {
		for _, host := range hosts {
			if !known[host] && !strings.HasPrefix(host, "*.") && !strings.HasSuffix(host, "."+v.Rack().Domain) {
				known[host] = true
				left = append(left, api.Domain{Host: host})
			}
		}
	}
	for c := range v.Certificates() {
		add(c.Hosts)
	}
	for a := range v.DeletedApps() {
		for i := range a.Releases {
			add(state.HostsOf(a.Releases[i].Services))
		}
		for _, d := range a.Domains {
			add([]string{d.Host})
		}
	}
	return left
}

// certificatesByHost returns the certificate for each host name or wildcard, or why there is none. Of several, it is
// the one that is valid longest.
func certificatesByHost(v *state.View, now time.Time) map[string]*api.Certificate {
	list := certificatesIn(v, now)
	best := map[string]*api.Certificate{}
	for i := range list {
		for _, host := range list[i].Hosts {
			if other := best[host]; other == nil || other.Until.Before(list[i].Until) {
				best[host] = &list[i]
			}
		}
	}
	return best
}
