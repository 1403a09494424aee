package ingress

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// balancers returns the balancers of a service as its route has them. One that only the active release has stays until
// the deployment has succeeded: the deployment may still roll back.
func balancers(v *state.View, a *api.App, spec *api.ServiceSpec) (out []api.RouteBalancer) {
	for _, b := range spec.Balancers {
		out = append(out, api.RouteBalancer{Balancer: b})
	}
	active, ok := v.Spec(a.Release, spec.Name)
	if !ok {
		return out
	}
	for _, b := range active.Balancers {
		if !slices.ContainsFunc(out, func(o api.RouteBalancer) bool { return o.Port == b.Port && o.Protocol == b.Protocol }) {
			out = append(out, api.RouteBalancer{Balancer: b})
		}
	}
	return out
}

// balance records on which ports a process serves the balancers of its route, and reports whether it serves any. They
// are those of its own release, unless the release of the route changes nothing for the process.
func balance(r *api.Route, id api.ProcessID, spec *api.ServiceSpec, current bool) (serves bool) {
	for i := range r.Balancers {
		b := &r.Balancers[i]
		port := 0
		if own := slices.IndexFunc(spec.Balancers, func(o api.Balancer) bool {
			return o.Port == b.Port && o.Protocol == b.Protocol
		}); own >= 0 {
			port = spec.Balancers[own].Target
		}
		if current {
			port = b.Target
		}
		serves = serves || port != 0
		if port != b.Target {
			if b.Ports == nil {
				b.Ports = map[api.ProcessID]int{}
			}
			b.Ports[id] = port
		}
	}
	return serves
}

// keepSessions lists a process that drains. Routers drop the UDP sessions of every other process that is no longer a
// target: nothing else tells them that nobody answers there.
func keepSessions(r *api.Route, q *api.Process) {
	if q.Desired == api.DesiredDrain && q.Observed.State == api.StateRunning &&
		slices.ContainsFunc(r.Balancers, func(b api.RouteBalancer) bool { return b.Protocol == api.UDP }) {
		r.Draining = append(r.Draining, q.ID)
	}
}

// onePerPort leaves each port to one route. Two have it while a deployment moves a balancer from one service to
// another: then it is the first one that has a copy.
func onePerPort(routes []api.Route) {
	type port struct {
		number   int
		protocol api.Protocol
	}
	owner := map[port]int{}
	for i := range routes {
		for _, b := range routes[i].Balancers {
			p := port{b.Port, b.Protocol}
			if old, taken := owner[p]; !taken || len(routes[old].Targets) == 0 {
				owner[p] = i
			}
		}
	}
	for i := range routes {
		routes[i].Balancers = slices.DeleteFunc(routes[i].Balancers, func(b api.RouteBalancer) bool {
			return owner[port{b.Port, b.Protocol}] != i
		})
	}
}

// Ports returns the ports that balancers have on every node: those of the active releases, and of the ones that are
// being deployed.
func Ports(v *state.View) (ports []api.HostPort) {
	for a := range v.Apps() {
		for _, id := range []api.ReleaseID{a.Release, v.TargetRelease(a)} {
			r, _ := v.Release(id)
			for i := 0; r != nil && i < len(r.Services); i++ {
				for _, b := range r.Services[i].Balancers {
					ports = append(ports, api.HostPort{Host: b.Port, Protocol: b.Protocol})
				}
			}
		}
	}
	return ports
}
