package dns

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"slipway/internal/topdomain"
)

// TTLs in seconds, and sizes in bytes.
const (
	ttl         = 2
	negativeTTL = 1
	udpSizeMax  = 1232 // fits the MTU of every path (DNS flag day 2020)
)

// Server answers DNS queries on one address.
type Server struct {
	addr      string // host:port
	zone      string // fully qualified, lower case
	networks  []netip.Prefix
	upstreams upstreams
	internet  verdicts
	table     atomic.Pointer[table] // nil before the first Set
}

// New returns a server for the names below domain, for example "dev.local". It forwards queries for other names to the
// machine's name servers. Until Set is called, queries for its own names fail (SERVFAIL), which does not mean that the
// name does not exist.
func New(addr, domain string) *Server {
	return &Server{addr: addr, zone: dns.Fqdn(strings.ToLower(domain)),
		upstreams: upstreams{file: "/etc/resolv.conf", self: addr}}
}

// SetNetworks makes the server refuse queries that come neither from these networks nor from the loopback. It also
// makes the server authoritative for reverse lookups in these networks. Call it before Run. Without it, the server
// answers everybody.
func (s *Server) SetNetworks(networks ...netip.Prefix) { s.networks = networks }

// Set replaces the table, which maps "service.app" to addresses, in order. Addresses with a port also get SRV records;
// port 0 means none.
func (s *Server) Set(names map[string][]netip.AddrPort) {
	t := newTable(names)
	s.table.Store(t)
	s.internet.keep(t)
}

// packetMax is how long a server waits for a packet before it waits again. That has no other effect than to wake up.
const packetMax = time.Hour

// Run serves until ctx ends.
func (s *Server) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, network := range []string{"udp", "tcp"} {
		settled, settle := context.WithCancel(context.Background()) // it has started, or failed to
		server := &dns.Server{Addr: s.addr, Net: network, Handler: s, NotifyStartedFunc: settle}
		if network == "udp" {
			server.ReadTimeout = packetMax
		}
		group.Go(func() error {
			defer settle()
			if err := server.ListenAndServe(); err != nil && ctx.Err() == nil {
				return fmt.Errorf("serve DNS on %s/%s: %w", s.addr, network, err)
			}
			return nil
		})
		group.Go(func() error {
			<-ctx.Done()
			<-settled.Done()      // Shutdown does not stop a server that is about to start
			_ = server.Shutdown() // fails if it never started
			return nil
		})
	}
	if err := group.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// reply returns a response without records. If the query has an OPT record, the response has one too: without it, the
// client would think that this server does not know EDNS (RFC 6891).
func reply(q *dns.Msg, rcode int) *dns.Msg {
	m := new(dns.Msg).SetRcode(q, rcode)
	if opt := q.IsEdns0(); opt != nil {
		m.SetEdns0(udpSizeMax, opt.Do())
	}
	return m
}

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	m := s.refuse(w.RemoteAddr(), q)
	from, _ := netip.ParseAddrPort(w.RemoteAddr().String()) // without an address, it is no process
	if m == nil {
		m = s.answer(q, from.Addr().Unmap())
	}
	if m == nil {
		m = s.forward(q, from.Addr().Unmap(), w.LocalAddr().Network())
	}
	if w.LocalAddr().Network() == "udp" {
		size := dns.MinMsgSize
		if opt := q.IsEdns0(); opt != nil {
			size = min(int(opt.UDPSize()), udpSizeMax)
		}
		m.Truncate(max(size, dns.MinMsgSize))
	}
	// An error means that the client no longer waits.
	_ = w.WriteMsg(m)
}

// refuse returns the response to a query from outside, or nil for other queries.
func (s *Server) refuse(from net.Addr, q *dns.Msg) *dns.Msg {
	if s.networks == nil {
		return nil
	}
	at, err := netip.ParseAddrPort(from.String())
	who := at.Addr().Unmap()
	if err == nil && (who.IsLoopback() || s.isInside(who)) {
		return nil
	}
	return reply(q, dns.RcodeRefused)
}

func (s *Server) isInside(a netip.Addr) bool {
	return slices.ContainsFunc(s.networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// reverse answers a reverse lookup. It returns nil if the query must be forwarded.
func (s *Server) reverse(q *dns.Msg, t *table, addr netip.Addr) *dns.Msg {
	name := q.Question[0].Name
	owner, known := "", false
	if t != nil {
		owner, known = t.owners[addr]
	}
	switch {
	case !known && !s.isInside(addr):
		return nil
	case t == nil:
		return reply(q, dns.RcodeServerFailure)
	}
	m := reply(q, dns.RcodeSuccess)
	m.Authoritative = true
	if kind := q.Question[0].Qtype; known && (kind == dns.TypePTR || kind == dns.TypeANY) {
		m.Answer = []dns.RR{&dns.PTR{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypePTR, Class: dns.ClassINET, Ttl: ttl},
			Ptr: owner + "." + s.zone}}
		return m
	}
	if !known {
		m.Rcode = dns.RcodeNameError
	}
	m.Ns = []dns.RR{s.soa("in-addr.arpa.")}
	return m
}

// reversed parses the address in a name below in-addr.arpa.
func reversed(name string) (addr netip.Addr, ok bool) {
	rest, ok := strings.CutSuffix(name, ".in-addr.arpa.")
	parts := strings.Split(rest, ".")
	if !ok || len(parts) != 4 {
		return addr, false
	}
	slices.Reverse(parts)
	addr, err := netip.ParseAddr(strings.Join(parts, "."))
	return addr, err == nil
}

// answer answers queries for names in the zone, and for names in the table that cannot be public ones. It returns nil
// for all others. If a name exists but has no record of the requested type, the answer is empty, not NXDOMAIN. That
// also applies to a name without records that has others below it.
func (s *Server) answer(q *dns.Msg, asker netip.Addr) *dns.Msg {
	if len(q.Question) != 1 {
		return reply(q, dns.RcodeFormatError)
	}
	if opt := q.IsEdns0(); opt != nil && opt.Version() > 0 {
		return reply(q, dns.RcodeBadVers)
	}
	name := s.claimed(strings.ToLower(q.Question[0].Name), asker)
	t := s.table.Load()
	if own, ok := s.fromConvox(name); ok && t != nil && t.has(strings.TrimSuffix(own, "."+s.zone)) {
		name = own
	}
	if addr, ok := reversed(name); ok {
		return s.reverse(q, t, t.behind(addr, asker))
	}
	below := name == s.zone || strings.HasSuffix(name, "."+s.zone)
	key := strings.TrimSuffix(strings.TrimSuffix(name, s.zone), ".")
	switch own := t.inAppOf(key, asker); {
	case t == nil && below:
		return reply(q, dns.RcodeServerFailure)
	case own != "" && !below:
		key = own
	case !below && (t == nil || !t.has(key) || topdomain.Public(name)):
		return nil
	case below && t.addressesFor(key, asker) == nil:
		key = s.short(t, key)
	}
	ips := t.addressesFor(key, asker)
	m := reply(q, dns.RcodeSuccess)
	m.Authoritative = true
	kind := q.Question[0].Qtype
	if kind == dns.TypeA || kind == dns.TypeANY {
		m.Answer = addresses(q.Question[0].Name, ips)
	}
	if kind == dns.TypeSRV || kind == dns.TypeANY {
		s.addPorts(m, q.Question[0].Name, t.ports[key])
	}
	switch {
	case name == s.zone && (kind == dns.TypeSOA || kind == dns.TypeANY):
		m.Answer = append(m.Answer, s.soa(s.zone))
	case name != s.zone && ips == nil && !t.has(key) && !t.parents[key]:
		m.Rcode = dns.RcodeNameError
	}
	if len(m.Answer) == 0 {
		m.Ns = []dns.RR{s.soa(s.zone)}
	}
	return m
}

// fromConvox converts an internal name of Convox v2, SERVICE.APP.RACK.convox, to the same name in the zone. The rack
// answers only for services that it has: during a migration, the others may still run on a Convox rack of that name.
func (s *Server) fromConvox(name string) (own string, ok bool) {
	rack, _, _ := strings.Cut(s.zone, ".")
	key, ok := strings.CutSuffix(name, "."+rack+".convox.")
	return key + "." + s.zone, ok
}

// soa returns the SOA record. It limits how long the absence of a name may be cached.
func (s *Server) soa(name string) dns.RR {
	return &dns.SOA{
		Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: negativeTTL},
		Ns:  "ns." + s.zone, Mbox: "root." + s.zone, Serial: 1, Refresh: 60, Retry: 10, Expire: 600, Minttl: negativeTTL,
	}
}

// addresses returns the A records of a name, in random order.
func addresses(name string, ips []net.IP) (out []dns.RR) {
	for _, i := range rand.Perm(len(ips)) {
		out = append(out,
			&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: ttl}, A: ips[i]})
	}
	return out
}

// addPorts adds SRV records to the answer, and the addresses of their targets, which saves clients another query.
func (s *Server) addPorts(m *dns.Msg, name string, ports []port) {
	for _, i := range rand.Perm(len(ports)) {
		target := ports[i].target + "." + s.zone
		m.Answer = append(m.Answer, &dns.SRV{
			Hdr:    dns.RR_Header{Name: name, Rrtype: dns.TypeSRV, Class: dns.ClassINET, Ttl: ttl},
			Weight: 1, Port: ports[i].number, Target: target,
		})
		m.Extra = append(m.Extra, addresses(target, []net.IP{ports[i].ip})...)
	}
}
