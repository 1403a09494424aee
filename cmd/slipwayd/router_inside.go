package main

import (
	"net"
	"net/netip"

	"slipway/agent/network"
	"slipway/agent/router/clients"
)

// routerAt returns where processes find a router that listens on a host. A name that does not resolve keeps the router
// from starting, too.
func routerAt(host string, j joinFlags) network.Router {
	r := network.Router{Ports: []uint16{uint16(j.http), uint16(j.https)}, HTTPS: uint16(j.https)}
	if at, err := net.ResolveTCPAddr("tcp", net.JoinHostPort(host, "0")); err == nil && at.IP == nil {
		r.Addr = netip.IPv4Unspecified()
	} else if err == nil {
		r.Addr = at.AddrPort().Addr().Unmap()
	}
	return r
}

// distrust takes the network of the processes out of the wider networks of trusted proxies. Otherwise any process could
// claim to be any client, also one on a whitelist.
func (f *edgeFlags) distrust(cluster netip.Prefix) {
	trusted, _ := clients.ParseProxies(f.proxies) // check has seen them
	f.proxies = nil
	for _, one := range trusted {
		for _, part := range network.Outside(one, cluster) {
			f.proxies = append(f.proxies, part.String())
		}
	}
}
