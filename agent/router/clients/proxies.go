package clients

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"

	"slipway/api"
)

// proxies are the networks of the trusted proxies in front of the router, such as load balancers and CDNs. The router
// believes what they say about a client in the PROXY protocol, X-Forwarded-For and X-Forwarded-Proto.
type proxies []netip.Prefix

// ParseProxies parses IP addresses and networks.
func ParseProxies(list []string) ([]netip.Prefix, error) {
	var out []netip.Prefix
	for _, s := range list {
		p, err := ParseNetwork(s)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "trusted proxy %q is neither an address nor a network such as 10.0.0.0/16",
				s)
		}
		out = append(out, p)
	}
	return out, nil
}

// ParseNetwork parses a network, or an IP address as the network that contains only that.
func ParseNetwork(s string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(s); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	p, err := netip.ParsePrefix(s)
	return p.Masked(), err
}

func (p proxies) trust(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	for _, n := range p {
		if n.Contains(addr) {
			return true
		}
	}
	return false
}

// correct replaces the address and protocol of a trusted proxy with those of its client.
func (p proxies) correct(o *Info, h http.Header) {
	addr, err := netip.ParseAddr(o.Addr)
	if err != nil || !p.trust(addr) {
		return
	}
	o.Proxied = true
	client, hops := p.client(h["X-Forwarded-For"])
	if hops > 0 {
		o.Addr = client.String()
	}
	o.Proto = cmp.Or(forwardedProto(h, max(hops, 1)), o.Proto)
}

// correctProto sets the protocol of a client that a trusted proxy has named with the PROXY protocol. Such a proxy may
// only pass bytes on, so the headers are the client's own, unless the operator says that it sets them.
func (s *Set) correctProto(o *Info, r *http.Request) {
	header := proxyHeader(r)
	if header == nil {
		return
	}
	if o.Proxied = s.cfg.ProxiesSetProto; o.Proxied {
		if proto := forwardedProto(r.Header, 1); proto != "" {
			o.Proto = proto
			return
		}
	}
	if more, err := header.TLVs(); err == nil {
		if ssl, ok := tlvparse.FindSSL(more); ok && ssl.ClientSSL() {
			o.Proto = "https"
		}
	}
}

// proxyHeader returns the header of the PROXY protocol that began the connection of a request, or nil.
func proxyHeader(r *http.Request) *proxyproto.Header {
	if s, _ := r.Context().Value(connKey{}).(*served); s != nil {
		if c, ok := s.belowTLS().(*proxyConn); ok {
			return c.ProxyHeader()
		}
	}
	return nil
}

// Peer returns the address from which a request has arrived, whatever a trusted proxy says about its client.
func Peer(r *http.Request) netip.Addr {
	remote := r.RemoteAddr
	if s, _ := r.Context().Value(connKey{}).(*served); s != nil {
		if c, ok := s.belowTLS().(*proxyConn); ok {
			remote = c.socket.RemoteAddr().String()
		}
	}
	at, _ := netip.ParseAddrPort(remote) // what is no address is no process
	return at.Addr().Unmap()
}

// forwardedProto returns "http" or "https" from X-Forwarded-Proto, or "". Some proxies append their value, some replace
// what there is. The client may have forged everything before the value of the proxy that it reached.
func forwardedProto(h http.Header, hops int) string {
	protos := strings.Split(strings.Join(h["X-Forwarded-Proto"], ","), ",")
	switch proto := strings.ToLower(strings.TrimSpace(protos[max(0, len(protos)-hops)])); proto {
	case "http", "https":
		return proto
	}
	return ""
}

// client returns the client's address from X-Forwarded-For, and how many proxies its request went through; 0 if that is
// not known. Each proxy appends the address that connected to it, so the client is the last address that is not a
// trusted proxy. The client may have forged everything before it.
func (p proxies) client(lines []string) (client netip.Addr, hops int) {
	for i := len(lines) - 1; i >= 0; i-- {
		for rest := lines[i]; rest != ""; {
			cut := strings.LastIndexByte(rest, ',')
			addr, ok := parseHop(strings.TrimSpace(rest[cut+1:]))
			if !ok {
				return client, hops
			}
			hops++
			client = addr
			if !p.trust(addr) {
				return client, hops
			}
			rest = rest[:max(cut, 0)]
		}
	}
	return client, hops
}

// parseHop parses an address, which some proxies write with a port.
func parseHop(s string) (netip.Addr, bool) {
	if addr, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil {
		return addr.Unmap(), true
	}
	ap, err := netip.ParseAddrPort(s)
	return ap.Addr().Unmap(), err == nil
}

// proxyConn is a connection from a trusted proxy, which may begin with a PROXY protocol header.
type proxyConn struct {
	*proxyproto.Conn
	socket *conn
}

// wrapProxyConn makes a connection from a trusted proxy read the PROXY protocol header, if there is one, when it is
// first used.
func (s *Set) wrapProxyConn(c *conn) net.Conn {
	from, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || !proxies(s.cfg.Proxies).trust(from.AddrPort().Addr()) {
		return c
	}
	return &proxyConn{socket: c, Conn: proxyproto.NewConn(c, proxyproto.WithPolicy(proxyproto.USE),
		proxyproto.ValidateHeader(checkProxyHeader), proxyproto.SetReadHeaderTimeout(s.cfg.HeaderRead))}
}

// checkProxyHeader rejects headers that name neither a TCP client nor the proxy itself, as its health checks do.
func checkProxyHeader(h *proxyproto.Header) error {
	if _, _, ok := h.TCPAddrs(); ok || h.Command.IsLocal() {
		return nil
	}
	return proxyproto.ErrUnsupportedAddressFamilyAndProtocol
}

// CloseWrite closes the write side of the socket.
func (c *proxyConn) CloseWrite() error { return c.socket.CloseWrite() }
