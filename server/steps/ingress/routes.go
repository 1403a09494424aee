package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// routesOf returns the routes of an app, one for each service in force that routers reach, sorted by name. A service
// without targets keeps its route, so that a router answers that nobody is there, not that it does not know the host.
func routesOf(v *state.View, app api.AppName) []api.Route {
	a, ok := v.App(app)
	if !ok || a.Deleting {
		return nil
	}
	var routes []api.Route
	var specs []*api.ServiceSpec
	for s := range v.Services(app) {
		if r, spec := routeOf(v, a, s); spec != nil {
			routes, specs = append(routes, r), append(specs, spec)
		}
	}
	address(v, app, routes, api.MainService(specs))
	onePerPort(routes)
	return routes
}

// routeOf returns the route of one service, and the spec that it is from; nil if it has no route.
func routeOf(v *state.View, a *api.App, s *api.Service) (api.Route, *api.ServiceSpec) {
	release := settingsOf(v, a, s)
	spec, ok := v.Spec(release, s.Key.Service)
	if !ok {
		return api.Route{}, nil
	}
	ports := balancers(v, a, spec)
	if !spec.Routed() && len(ports) == 0 {
		return api.Route{}, nil
	}
	r := api.Route{Key: s.Key, Scheme: api.SchemeTCP, Drain: spec.Drain, Balancers: ports, Denylist: spec.Denylist}
	if spec.Routed() {
		r.Scheme, r.Sticky, r.Redirect, r.Whitelist = spec.Port.Scheme, spec.Sticky, spec.Redirect, spec.Whitelist
		r.Timeout, r.WebSocketTimeout, r.Certificate = spec.Timeout, spec.WebSocketTimeout,
			cmp.Or(s.Certificate, spec.Certificate)
		r.Hosts = []string{state.LongLabels(s.Key) + "." + v.Rack().Domain}
		r.Redirects, r.HTTP, r.Paths = slices.Clone(spec.Redirects), spec.HTTP, slices.Clone(spec.Paths)
		r.Bucket = spec.Resource == api.TypeBucket
		for _, former := range v.Rack().Redirects(state.LongLabels(s.Key)) {
			if r.Bucket { // its clients sign the host that they know
				r.Hosts = append(r.Hosts, former.From)
			} else {
				r.Redirects = append(r.Redirects, former)
			}
		}
		verify(v, a, s, &r)
		r.Wakes = spec.Scale.Idle > 0 && !spec.Scale.Stopped && (s.Override == nil || s.Override.Count == nil)
		r.CountRequests = r.Wakes || spec.Scale.Targets != nil
		for _, d := range spec.Domains {
			r.Hosts = addHost(r.Hosts, strings.ToLower(d))
		}
	}
	addTargets(v, release, &r, false)
	if len(r.Targets) == 0 {
		addTargets(v, release, &r, true)
	}
	divide(v, a, &r)
	return r, spec
}

// addTargets adds either the stranded copies of a service to its route, or the others. No router reaches a stranded
// copy now. But if it is the last one, it should serve again as soon as the network does.
func addTargets(v *state.View, release api.ReleaseID, r *api.Route, stranded bool) {
	spared := steps.Spared(v, r.Key)
	for q := range v.LiveOf(r.Key) {
		if q.Stranded() != stranded {
			continue
		}
		if t, ok := targetOf(v, q, release, r, spared[q.ID]); ok {
			r.Targets = append(r.Targets, t)
		}
	}
}

func addHost(hosts []string, host string) []string {
	if slices.Contains(hosts, host) {
		return hosts
	}
	return append(hosts, host)
}

// targetOf returns the address where a process receives requests or connections, if it may: it must be healthy and
// meant to run, or spared. The port for requests is that of its own release, and 0 if it has none. Release is that of
// the route.
func targetOf(v *state.View, q *api.Process, release api.ReleaseID, r *api.Route, spared bool) (api.Target, bool) {
	o := q.Observed
	if q.Kind != api.KindService || o.Addr == "" {
		return api.Target{}, false
	}
	if !serves(q) && !spared {
		keepSessions(r, q)
		return api.Target{}, false
	}
	spec, ok := v.Spec(q.Release, q.Service)
	if !ok {
		return api.Target{}, false
	}
	port := 0
	if len(r.Hosts) > 0 && spec.Routed() {
		port = spec.Port.Number
	}
	serves := balance(r, q.ID, spec, v.SameProcesses(q.Release, release, q.Service))
	return api.Target{Process: q.ID, Addr: fmt.Sprintf("%s:%d", o.Addr, port)}, port != 0 || serves
}

// serves reports whether a process is healthy at an address, and meant to run.
func serves(q *api.Process) bool {
	o := &q.Observed
	if q.Desired != api.DesiredRun || o.State != api.StateRunning || o.Health != api.HealthHealthy {
		return false
	}
	return o.Addr != ""
}

// same compares the wanted routes with the stored ones. It ignores since when a target is in the table, which only the
// stored ones have.
func same(want, have []api.Route) bool {
	return slices.EqualFunc(want, have, func(w, h api.Route) bool {
		return w.SameSettings(&h) &&
			slices.EqualFunc(w.Targets, h.Targets, func(a, b api.Target) bool {
				return a.Process == b.Process && a.Addr == b.Addr
			})
	})
}
