package manifest

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Balancers and host ports lead to a service without passing the router's HTTP checks. So they get the service's
// address lists, and may bypass its login only for the addresses that they list themselves.

// inherited returns the whitelist of a balancer or a host port: its own, or else that of its service.
func inherited(own []string, s *Service) []string {
	if len(own) > 0 {
		return own
	}
	return s.Spec.Whitelist
}

// skipsLogin reports whether a direct connection to a port of a service gets what its login is meant to protect. If
// the service has no HTTP port, that may be any port.
func skipsLogin(s *Service, protocol api.Protocol, port int) bool {
	return s.hasLogin() && protocol == api.TCP && (s.Spec.Port.Number == 0 || s.Spec.Port.Number == port)
}

// hasLogin reports whether the manifest asks for a login, even if the service has no URL at which it would apply.
func (s *Service) hasLogin() bool {
	return s.node.Get("http", "auth") != nil || s.node.Get("http", "forwardAuth") != nil ||
		s.Spec.HTTP != nil && s.Spec.HTTP.ForwardAuth != nil
}

// restrictHostPorts gives the host ports of each service their address lists. HostPortAccess has only the ports' own
// whitelists until then.
func (l *loader) restrictHostPorts(m *Manifest) {
	for i := range m.Services {
		s := &m.Services[i]
		var all []api.PortAccess
		for _, p := range s.Spec.HostPorts {
			covers := func(a api.PortAccess) bool { return a.Covers(p) }
			access := api.PortAccess{Port: p.Port, Protocol: p.Protocol}
			if own := slices.IndexFunc(s.Spec.HostPortAccess, covers); own >= 0 {
				access = s.Spec.HostPortAccess[own]
			}
			access.Whitelist, access.Denylist = inherited(access.Whitelist, s), s.Spec.Denylist
			if len(access.Whitelist)+len(access.Denylist) > 0 && !slices.ContainsFunc(all, covers) {
				all = append(all, access)
			}
			if skipsLogin(s, p.Protocol, p.Port) && !listsAddresses(s, p) {
				l.Exposure(s.node.Get("hostPorts").Or(s.node), "service %s: a host port reaches port %d without the login",
					s.Spec.Name, p.Port).
					Hint("remove it, or write it under hostPorts with a whitelist of the addresses that need no login")
			}
		}
		s.Spec.HostPortAccess = all
	}
}

// listsAddresses reports whether the manifest gives a host port a whitelist of its own.
func listsAddresses(s *Service, p api.HostPort) bool {
	return slices.ContainsFunc(s.node.Get("hostPorts").Elements(), func(item *tree.Node) bool {
		port, _ := values.ParsePort(item.Get("port").String(""))
		return port == p.Port && stated(item.Child("whitelist"))
	})
}
