package dns

import (
	"net"
	"net/netip"
	"slices"

	"slipway/api"
)

// steadyService is a service with one copy. Its name leads the other processes of its app to its steady address.
type steadyService struct {
	name string // "service.app"
	addr netip.Addr
}

// addSteady adds the services whose names lead to their steady addresses.
func (t *table) addSteady(names map[string][]netip.AddrPort) {
	for key, value := range names {
		if k, ok := api.SteadyOf(key); ok && len(value) == 1 && value[0].Port() == 1 && value[0].Addr().Is4() {
			app := string(k.App)
			t.steady[app] = append(t.steady[app], steadyService{string(k.Service) + "." + app, value[0].Addr()})
		}
	}
}

// steadyFor returns the steady address in the place of the addresses of a name, if the asker has one for them.
func (t *table) steadyFor(name string, ips []net.IP, asker netip.Addr) []net.IP {
	for _, s := range t.steady[t.callers[asker]] {
		named := name == s.name || t.aliases[name] != nil
		if len(ips) > 0 && named && slices.EqualFunc(ips, t.hosts[s.name], net.IP.Equal) {
			return []net.IP{s.addr.AsSlice()}
		}
	}
	return ips
}

// behind returns the address of the process to which a steady address of the asker leads, or else the same address. t
// may be nil.
func (t *table) behind(addr, asker netip.Addr) netip.Addr {
	if t == nil {
		return addr
	}
	for _, s := range t.steady[t.callers[asker]] {
		if s.addr == addr && len(t.hosts[s.name]) > 0 {
			addr, _ = netip.AddrFromSlice(t.hosts[s.name][0]) // it came from one
		}
	}
	return addr
}

// inAppOf returns the key of a name in the app of the asker; "" if that has no such one. nginx and others ask without
// the search domains, which Docker does not need. t may be nil.
func (t *table) inAppOf(name string, asker netip.Addr) string {
	if t == nil || t.callers[asker] == "" {
		return ""
	}
	key := name + "." + t.callers[asker]
	if t.addressesFor(key, asker) == nil {
		return ""
	}
	return key
}
