package firewall

import (
	"net"
	"net/netip"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"
	"github.com/miekg/dns"
)

// answerMax is how long a test waits for an answer.
const answerMax = 2 * time.Second

// anyProcess returns a process to test from, and probably another one next time.
func (f *Firewall) anyProcess() (Process, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.locals {
		return p, true
	}
	return Process{}, false
}

// TestDNS reports whether the server answers the node, but not one of its processes. Without a process or a server, it
// cannot tell.
func (f *Firewall) TestDNS(server netip.AddrPort, domain string) (tested, blocked bool) {
	p, ok := f.anyProcess()
	if !ok {
		return false, false
	}
	var inside net.Conn
	to := net.UDPAddrFromAddrPort(server)
	dial := func(ns.NetNS) (err error) { inside, err = net.DialUDP("udp4", nil, to); return err }
	if ns.WithNetNSPath(p.NetNS, dial) != nil {
		return false, false // it has ended
	}
	if answers(inside, domain) {
		return true, false
	}
	own, err := net.DialUDP("udp4", nil, to)
	blocked = err == nil && answers(own, domain)
	return blocked, blocked
}

// answers asks for a name in a domain, and closes the connection.
func answers(c net.Conn, domain string) bool {
	defer c.Close()
	question := new(dns.Msg).SetQuestion(dns.Fqdn(domain), dns.TypeA)
	_, _, err := (&dns.Client{Timeout: answerMax}).ExchangeWithConn(question, &dns.Conn{Conn: c})
	return err == nil
}
