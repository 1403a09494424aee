package callers

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/internal/isolation"
)

// declared returns what the releases of an app declare about its services; nil for nothing. The first release is the
// one that the app is moving to. behindLogin means that routers ask all its visitors to log in.
func declared(releases []*api.Release, behindLogin bool) (services map[api.ServiceName]isolation.Service) {
	all := map[api.ServiceName]isolation.Service{}
	for _, r := range releases {
		for i := range r.Services {
			s := serviceOf(r, &r.Services[i], behindLogin)
			if newer, ok := all[r.Services[i].Name]; ok {
				s = duringDeployment(newer, s)
			}
			all[r.Services[i].Name] = s
		}
	}
	for name, s := range all {
		if s.IsZero() {
			continue
		}
		if services == nil {
			services = map[api.ServiceName]isolation.Service{}
		}
		services[name] = s
	}
	return services
}

// serviceOf returns what a release declares about one service. A pooler is a way to its database, so it has the
// networks of that.
func serviceOf(r *api.Release, spec *api.ServiceSpec, behindLogin bool) isolation.Service {
	s := isolation.Service{Networks: spec.Networks, Isolated: spec.Isolated}
	if i := slices.IndexFunc(r.Services, func(db api.ServiceSpec) bool { return db.Name == spec.PoolerOf }); i >= 0 {
		s.Networks, s.Isolated = r.Services[i].Networks, r.Services[i].Isolated
	}
	s.Protected = behindLogin || protected(spec)
	if !s.Protected && spec.Resource == "" && spec.PoolerOf == "" {
		s.Ports = portsOf(spec)
	}
	return s
}

// duringDeployment returns what holds while a service has copies of two releases. The old copies keep their ports and
// their networks until they are gone, but a new protection holds at once.
func duringDeployment(newer, older isolation.Service) isolation.Service {
	s := isolation.Service{Protected: newer.Protected, Isolated: newer.Isolated && older.Isolated}
	if !s.Protected {
		s.Ports = sorted(slices.Concat(newer.Ports, older.Ports))
	}
	if len(newer.Networks) > 0 && len(older.Networks) > 0 {
		s.Networks = slices.Compact(slices.Sorted(slices.Values(slices.Concat(newer.Networks, older.Networks))))
	}
	return s
}

// protected reports whether routers admit only certain clients of a service. A denylist does not count: it blocks a
// few visitors, and the service stays public.
func protected(s *api.ServiceSpec) bool {
	return limits(s.Whitelist) || s.HTTP != nil && (len(s.HTTP.Logins) > 0 || s.HTTP.ForwardAuth != nil)
}

// limits reports whether a whitelist leaves somebody out.
func limits(whitelist []string) bool {
	return len(whitelist) > 0 && !slices.Contains(whitelist, "0.0.0.0/0")
}

// portsOf returns the ports that a service offers: those of a public or internal service, and those that it publishes.
// A port behind a balancer that refuses some clients is not among them.
func portsOf(s *api.ServiceSpec) []isolation.Port {
	var open, guarded []isolation.Port
	if s.Port.Number != 0 || s.Internal {
		for _, p := range append([]api.Port{s.Port}, s.Ports...) {
			open = append(open, isolation.Port{Number: uint16(p.Number), UDP: p.Scheme == api.SchemeUDP})
		}
	}
	for _, p := range s.HostPorts {
		open = append(open, isolation.Port{Number: uint16(p.Port), UDP: p.Protocol == api.UDP})
	}
	for _, b := range s.Balancers {
		if port := (isolation.Port{Number: uint16(b.Target), UDP: b.Protocol == api.UDP}); limits(b.Whitelist) {
			guarded = append(guarded, port)
		} else {
			open = append(open, port)
		}
	}
	return sorted(slices.DeleteFunc(open, func(p isolation.Port) bool {
		return p.Number == 0 || slices.Contains(guarded, p)
	}))
}

// sorted returns each port once, in a fixed order.
func sorted(ports []isolation.Port) []isolation.Port {
	rank := func(p isolation.Port) int {
		if p.UDP {
			return 1<<16 + int(p.Number)
		}
		return int(p.Number)
	}
	slices.SortFunc(ports, func(a, b isolation.Port) int { return cmp.Compare(rank(a), rank(b)) })
	return slices.Compact(ports)
}

// allowances returns the callers of each service that the allowances of an app name; nil for none.
func allowances(a *api.App) (callers map[api.ServiceName][]api.AppName) {
	for _, allowed := range a.Allowances {
		if callers == nil {
			callers = map[api.ServiceName][]api.AppName{}
		}
		callers[allowed.Service] = append(callers[allowed.Service], allowed.From)
	}
	return callers
}
