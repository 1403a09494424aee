package dispatch

import (
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// addSteady adds the steady addresses of the services of an app, see api.SteadyKey. A service with several copies has
// one too, for those who have looked it up while it had one. An app with one service has nobody who would ask.
func addSteady(all map[string][]netip.AddrPort, v *state.View, app api.AppName, services []namedService) {
	single := map[api.ServiceName]bool{}
	for _, s := range services {
		if s.steady {
			single[s.spec.Name] = hasOneCopy(v, app, s.spec)
		}
	}
	if len(single) < 2 {
		return
	}
	taken := map[netip.Addr]bool{}
	for _, name := range slices.Sorted(maps.Keys(single)) {
		addr, port := steadyAddress(name, taken), uint16(0)
		if single[name] {
			port = 1
		}
		taken[addr] = true
		all[api.SteadyKey(api.ServiceKey{App: app, Service: name})] = []netip.AddrPort{netip.AddrPortFrom(addr, port)}
	}
}

// hasOneCopy reports whether a service is meant to have at most one copy. The name of a database leads to its primary.
func hasOneCopy(v *state.View, app api.AppName, spec *api.ServiceSpec) bool {
	scale := spec.Scale
	if s, ok := v.Service(api.ServiceKey{App: app, Service: spec.Name}); ok {
		scale = s.Scaled(scale)
	}
	return !spec.Agent && !spec.Once && scale.Count <= 1 && (scale.Max <= 1 || !scale.Autoscaled())
}

// steadyAddress returns the address of a service, which follows from its name. It means something only in the network
// namespaces of its app, so apps may have the same. It is in 172.17.0.0/16: that is private, as programs expect of
// their neighbours, and real networks avoid it because it is Docker's. Docker itself fills it from the bottom.
func steadyAddress(name api.ServiceName, taken map[netip.Addr]bool) netip.Addr {
	const rows, columns = 250, 254
	h := fnv.New32a()
	h.Write([]byte(name)) // never fails
	for n := h.Sum32() % (rows * columns); ; n = (n + 1) % (rows * columns) {
		if addr := netip.AddrFrom4([4]byte{172, 17, byte(4 + n/columns), byte(1 + n%columns)}); !taken[addr] {
			return addr
		}
	}
}
