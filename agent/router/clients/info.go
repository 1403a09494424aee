package clients

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// Info describes the client of a request, from the connection and from what trusted proxies say.
type Info struct {
	Addr, Proto, Host, Port string
	Proxied                 bool // by a trusted proxy
	// Prefix is the beginning of the path that the process does not get.
	Prefix string
}

// Subscriber returns the address that stands for a client, or the zero address if client is not an address. Over IPv6,
// one client usually has a whole /64.
func Subscriber(client string) netip.Addr {
	addr, _ := netip.ParseAddr(client) // the zero address stays as it is
	if addr = addr.Unmap(); !addr.Is6() {
		return addr
	}
	p, _ := addr.Prefix(64) // never fails for IPv6
	return p.Addr()
}

// Info returns what is known about the client of a request.
func (s *Set) Info(r *http.Request) Info {
	o := Info{Addr: r.RemoteAddr, Proto: "http", Host: r.Host, Port: "80"}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		o.Addr = host
	}
	if r.TLS != nil {
		o.Proto = "https"
	}
	if p := proxies(s.cfg.Proxies); len(p) > 0 {
		p.correct(&o, r.Header)
		if !o.Proxied {
			s.correctProto(&o, r)
		}
	}
	if o.Proto == "https" {
		o.Port = "443"
	}
	if i := strings.LastIndexByte(r.Host, ':'); i >= 0 && i+1 < len(r.Host) && !strings.HasSuffix(r.Host, "]") {
		o.Port = r.Host[i+1:]
	}
	return o
}
