package dns

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"slipway/api"
)

// Local is what a node knows about one of its own processes, before the servers do.
type Local struct {
	Addr netip.Addr  `json:"addr"`
	App  api.AppName `json:"app,omitempty"`
	// Names are those of its service, as "name.app". For the process itself they always lead to it.
	Names []string `json:"names,omitempty"`
	// Resolves means that it has name servers of its own for what is not the rack's.
	Resolves bool `json:"resolves,omitempty"`
	// Steady is its app, if it reaches the services of that at their steady addresses.
	Steady api.AppName `json:"-"`
}

// These keys among the names carry Locals. They have no dots, so a secondary that does not know them ignores them.
const (
	ownPrefix     = "own/"
	appsPrefix    = "apps/"
	callersPrefix = "callers/"
	resolvesKey   = "resolves"
)

// WithLocals returns the names of a rack for Set, with the processes of this node. It does not change them.
func WithLocals(names map[string][]netip.AddrPort, locals []Local) map[string][]netip.AddrPort {
	all := make(map[string][]netip.AddrPort, len(names)+len(locals))
	maps.Copy(all, names)
	for _, l := range locals {
		at := netip.AddrPortFrom(l.Addr, 0)
		for _, name := range l.Names {
			key := ownPrefix + strings.ReplaceAll(strings.ToLower(name), ".", "/")
			all[key] = append(all[key], at)
		}
		if l.App != "" {
			all[appsPrefix+string(l.App)] = append(all[appsPrefix+string(l.App)], at)
		}
		if l.Steady != "" {
			all[callersPrefix+string(l.Steady)] = append(all[callersPrefix+string(l.Steady)], at)
		}
		if l.Resolves {
			all[resolvesKey] = append(all[resolvesKey], at)
		}
	}
	return all
}

// addOther adds what is among the names, and is not that of a service.
func (t *table) addOther(key string, endpoints []netip.AddrPort) {
	if name, ok := api.AliasOf(key); ok {
		t.aliases[name] = ipsOf(endpoints)
	} else if name, ok := strings.CutPrefix(key, ownPrefix); ok {
		t.own[strings.ReplaceAll(name, "/", ".")] = ipsOf(endpoints)
	} else if app, ok := strings.CutPrefix(key, callersPrefix); ok {
		for _, at := range endpoints {
			t.callers[at.Addr()] = app
		}
	} else if app, ok := strings.CutPrefix(key, appsPrefix); ok {
		for _, at := range endpoints {
			t.apps[at.Addr()] = api.AppName(app)
		}
	} else if strings.HasPrefix(key, api.ClaimPrefix) {
		t.claims[key] = true
	} else if key == resolvesKey {
		t.resolves = ipsOf(endpoints)
	}
}

// forward answers a query for a name that is not the rack's. A process with name servers of its own is refused, so
// that it asks these. Below localhost are the routes of a rack for development, which a process would look for on its
// own loopback address; it finds them at the gateway.
func (s *Server) forward(q *dns.Msg, asker netip.Addr, network string) *dns.Msg {
	question := q.Question[0]
	if gateway, err := netip.ParseAddrPort(s.addr); err == nil &&
		strings.HasSuffix(strings.ToLower(question.Name), ".localhost.") {
		m := reply(q, dns.RcodeSuccess)
		m.Authoritative = true
		if question.Qtype == dns.TypeA {
			m.Answer = addresses(question.Name, []net.IP{gateway.Addr().AsSlice()})
		}
		return m
	}
	if t := s.table.Load(); t != nil && slices.ContainsFunc(t.resolves, net.IP(asker.AsSlice()).Equal) {
		return reply(q, dns.RcodeRefused)
	}
	return s.upstreams.ask(q, network)
}

// addressesFor returns the addresses of a name in the zone for the process that asks. An alias hides what else has its
// name.
func (t *table) addressesFor(name string, asker netip.Addr) []net.IP {
	ips := t.aliases[name]
	if ips == nil {
		ips = t.addresses(name)
	}
	own := net.IP(asker.AsSlice())
	switch {
	case !slices.ContainsFunc(t.own[name], own.Equal):
		return t.steadyFor(name, ips, asker)
	case !slices.ContainsFunc(ips, own.Equal):
		return append(slices.Clip(ips), own)
	}
	return ips
}

// ipsOf returns the IPv4 addresses of endpoints, which are in order.
func ipsOf(endpoints []netip.AddrPort) (ips []net.IP) {
	for i, e := range endpoints {
		if e.Addr().Is4() && (i == 0 || e.Addr() != endpoints[i-1].Addr()) {
			ips = append(ips, e.Addr().AsSlice())
		}
	}
	return ips
}
