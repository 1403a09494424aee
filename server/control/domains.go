package control

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/domains"
)

// ListDomains lists the host names of the apps that the caller may see, and those that such an app waits for. If an
// app is named, it lists only those of this app.
func (s *Server) ListDomains(ctx context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	_, list, err := s.domainsOf(ctx, r)
	return documents(list, err)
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
func domainsIn(v *state.View) (list []api.Domain) {
	at := map[string]int{}
	for _, route := range v.RouteTable().Routes {
		hosts, to := slices.Clone(route.Hosts), map[string]string{}
		for _, r := range route.Redirects {
			hosts, to[r.From] = append(hosts, r.From), r.To
		}
		for _, host := range hosts {
			if i, taken := at[host]; taken { // if the rack has no owners of names, the first app answers
				if list[i].App != route.Key.App {
					list[i].Others = append(list[i].Others, route.Key.App)
				}
				continue
			}
			at[host] = len(list)
			d := domain(v, host)
			d.App, d.Service, d.RedirectTo = route.Key.App, route.Key.Service, to[host]
			list = append(list, d)
		}
	}
	for h := range v.Hosts() {
		if _, listed := at[h.Name]; !listed {
			list = append(list, domain(v, h.Name))
		}
	}
	return list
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
	if visible == nil || visible(c.Owner) {
		return c.APIError(v, app)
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

// MoveDomain moves a host name to another app. The caller must have access to both.
func (s *Server) MoveDomain(ctx context.Context, r *pb.MoveDomainRequest) (*pb.Document, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	host, problem := hostname.Parse(r.GetHost())
	if problem != nil {
		return nil, pb.Error(api.Errorf(api.CodeInvalid, "%q is not a host name: %w", r.GetHost(), problem))
	}
	if owner, _ := v.OtherOwner(a.Name, host); owner != "" && !s.cfg.Callers.Visible(ctx, owner) {
		return nil, pb.Error(hostTaken(host))
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "domain",
		state.MoveHost{Host: host, App: a.Name}); err != nil {
		return nil, pb.Error(err)
	}
	return document(domain(s.cfg.Store.View(), host), nil)
}

const (
	// lookupsMax is how many names are looked up at a time, so that a DNS server does not refuse them.
	lookupsMax = 32
	// lookupTime is how long a user waits for all of them.
	lookupTime = 8 * time.Second
)

// CheckDomains is like ListDomains, and looks up where each host name leads. An admin who asks for all apps also gets
// the names without an app that still lead to the rack: whoever deploys them next would get their visitors.
func (s *Server) CheckDomains(ctx context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	v, list, err := s.domainsOf(ctx, r)
	if err != nil || s.cfg.Resolver == nil {
		return documents(list, err)
	}
	owned := len(list)
	if r.GetApp() == "" && s.cfg.Callers.IsAdmin(ctx) {
		list = append(list, leftDomains(v, list)...)
	}
	s.lookUp(ctx, v, list)
	for i, certificates := 0, certificatesByHost(v, s.cfg.Now()); i < len(list); i++ {
		_, parent, _ := strings.Cut(list[i].Host, ".")
		if list[i].Certificate = certificates[list[i].Host]; list[i].Certificate == nil {
			list[i].Certificate = certificates["*."+parent]
		}
	}
	left := slices.DeleteFunc(slices.Clone(list[owned:]), func(d api.Domain) bool { return !d.DNS.Here })
	return documents(append(list[:owned:owned], left...), nil)
}

// lookUp fills in what DNS says about each name.
func (s *Server) lookUp(ctx context.Context, v *state.View, list []api.Domain) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	entrance := domains.FindEntrance(ctx, s.cfg.Resolver, v)
	var all errgroup.Group
	all.SetLimit(lookupsMax)
	for i := range list {
		d, address := &list[i], ""
		if d.App != "" && d.Service != "" && v.Rack().Domain != "" {
			address = string(d.Service) + "." + string(d.App) + "." + v.Rack().Domain
		}
		all.Go(func() error {
			dns := entrance.Check(ctx, s.cfg.Resolver, d.Host, address)
			d.DNS = &dns
			return nil
		})
	}
	_ = all.Wait() // none fails
}

// leftDomains returns the names that the rack knows from certificates and deleted apps, and that no app has.
func leftDomains(v *state.View, list []api.Domain) (left []api.Domain) {
	known := map[string]bool{}
	for _, d := range list {
		known[d.Host] = true
	}
	add := func(hosts []string) {
		for _, host := range hosts {
			if !known[host] && !strings.HasPrefix(host, "*.") {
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
	}
	return left
}

// certificatesByHost returns the certificate for each host name or wildcard, or why there is none. Of several, it is
// the one that is valid longest.
func certificatesByHost(v *state.View, now time.Time) map[string]*api.Certificate {
	list := certificateWaiting(v, now)
	for r := range v.Certificates() {
		list = append(list, r.Info())
	}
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
