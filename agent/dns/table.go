package dns

import (
	"net"
	"net/netip"
	"strings"

	"slipway/api"
)

// table has the names of a rack, without the zone. It is immutable.
type table struct {
	hosts   map[string][]net.IP   // "service.app"
	ports   map[string][]port     // "_service._tcp.app"
	parents map[string]bool       // names that have others below them
	owners  map[netip.Addr]string // names of addresses: "10-88-1-2.service.app"
	aliases map[string][]net.IP   // "alias.app"; they resolve only in the zone
	// own and resolves have the processes of this node, see Local.
	own      map[string][]net.IP
	resolves []net.IP
	callers  map[netip.Addr]string      // the app of each that has steady addresses
	steady   map[string][]steadyService // by app
	apps     map[netip.Addr]api.AppName // the app of each process of this node
	claims   map[string]bool            // see api.ClaimKey
}

// port is a port on which a process listens.
type port struct {
	ip     net.IP
	number uint16
	target string // the name of this one process, without the zone
}

// newTable converts "service.app" → addresses and ports, in order. It ignores everything but IPv4 addresses, because
// a newer server may send more than this node supports.
func newTable(names map[string][]netip.AddrPort) *table {
	t := &table{hosts: make(map[string][]net.IP, len(names)), ports: map[string][]port{}, parents: map[string]bool{},
		owners: map[netip.Addr]string{}, aliases: map[string][]net.IP{}, own: map[string][]net.IP{},
		callers: map[netip.Addr]string{}, steady: map[string][]steadyService{},
		apps: map[netip.Addr]api.AppName{}, claims: map[string]bool{}}
	t.addSteady(names)
	for name, endpoints := range names {
		service, app, ok := strings.Cut(name, ".")
		if !ok {
			t.addOther(name, endpoints)
			continue
		}
		srv := "_" + service + "._tcp." + app
		var last netip.Addr
		for _, e := range endpoints {
			if !e.Addr().Is4() {
				continue
			}
			ip := net.IP(e.Addr().AsSlice())
			if e.Addr() != last {
				last = e.Addr()
				t.hosts[name] = append(t.hosts[name], ip)
				if own := label(ip) + "." + name; t.owners[last] == "" || len(own) < len(t.owners[last]) {
					t.owners[last] = own // a database also has the name of its readers
				}
			}
			if e.Port() != 0 {
				t.ports[srv] = append(t.ports[srv], port{ip, e.Port(), label(ip) + "." + name})
			}
		}
	}
	for name := range t.hosts {
		t.addParents(name)
	}
	for name := range t.ports {
		t.addParents(name)
	}
	return t
}

func (t *table) addParents(name string) {
	for {
		_, parent, ok := strings.Cut(name, ".")
		if !ok || t.parents[parent] {
			return
		}
		t.parents[parent], name = true, parent
	}
}

// label returns the first part of the name of a single process: its address with dashes.
func label(ip net.IP) string { return strings.ReplaceAll(ip.String(), ".", "-") }

// addresses returns the addresses of a service, or of one process of it ("10-88-1-2.service.app").
func (t *table) addresses(name string) []net.IP {
	if ips, ok := t.hosts[name]; ok {
		return ips
	}
	first, service, _ := strings.Cut(name, ".")
	for _, ip := range t.hosts[service] {
		if label(ip) == first {
			return []net.IP{ip}
		}
	}
	return nil
}

// has reports whether a name has records.
func (t *table) has(name string) bool { return len(t.addresses(name)) > 0 || len(t.ports[name]) > 0 }
