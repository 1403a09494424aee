package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"slipway/api/machine"
	"slipway/server"
)

// locate returns a configured address, or its replacement if this machine has lost it.
func locate(configured string) string {
	if !isLost(configured) {
		return configured
	}
	return replacementFor(netip.MustParseAddr(configured), ownAddresses()).String()
}

// isLost reports whether host is an IP address that this machine does not have.
func isLost(host string) bool {
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	probe, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(addr, 0)))
	if err == nil {
		probe.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}

// sharedSpace is the range of carrier-grade NAT, which VPNs such as Tailscale use too.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// replacementFor chooses the first suitable address, or else loopback. A public address never replaces a private one:
// that would expose an API which the operator has kept off the internet.
func replacementFor(lost netip.Addr, own []netip.Addr) netip.Addr {
	private := func(a netip.Addr) bool { return a.IsPrivate() || sharedSpace.Contains(a) }
	for _, a := range own {
		if a.IsGlobalUnicast() && (private(a) || !private(lost)) {
			return a
		}
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1})
}

// defaultAddress returns the address of the default route.
func defaultAddress() (netip.Addr, bool) {
	routes, err := netlink.RouteGet([]byte{192, 0, 2, 1}) // a documentation address (RFC 5737); nothing is sent
	if err != nil || len(routes) == 0 {
		return netip.Addr{}, false
	}
	return netip.AddrFromSlice(routes[0].Src.To4())
}

// ownAddresses returns the machine's IPv4 addresses, that of the default route first. It leaves out the bridges and
// tunnels of containers, and links that cannot be read.
func ownAddresses() (all []netip.Addr) {
	if addr, ok := defaultAddress(); ok {
		all = append(all, addr)
	}
	links, _ := netlink.LinkList()
	for _, link := range links {
		if !slices.Contains([]string{"device", "veth", "vlan", "bond"}, link.Type()) {
			continue
		}
		addrs, _ := netlink.AddrList(link, netlink.FAMILY_V4)
		for _, a := range addrs {
			if addr, ok := netip.AddrFromSlice(a.IP.To4()); ok {
				all = append(all, addr)
			}
		}
	}
	return all
}

// localServer returns the server that shares the agent's data directory, as with the package and with dev. There may
// be none.
func (p paths) localServer() machine.LocalServer {
	return machine.LocalServer{Dir: server.IdentityDir(p.data("server"))}
}

// hasServer reports whether there is such a server. It may be rebuilding its identity right now.
func (p paths) hasServer() bool { return exists(p.data("server/raft")) }

// localServerAddr returns where that server last listened; "" if that is not known.
func (p paths) localServerAddr() string {
	rack, err := machine.LoadRack(p.localServer().Dir)
	if err != nil || len(rack.Servers) == 0 {
		return ""
	}
	return rack.Servers[0].Addr
}

// localServerEvery is how often an agent checks the address of the server on its machine.
const localServerEvery = 2 * time.Second

// followServer gives the node the address of the server on its machine, if the machine has lost the node's own. The
// server decides whether the machine may move, so this waits for it.
func (f *agentFlags) followServer(ctx context.Context, p paths, log *slog.Logger) error {
	if !isLost(f.addr) || !p.hasServer() {
		return nil
	}
	log.Warn("this machine does not have the address of --node-addr; waiting for that of its server", "addr", f.addr)
	for isLost(f.addr) {
		host, _, _ := net.SplitHostPort(p.localServerAddr())
		if ip := net.ParseIP(host); ip != nil && !ip.IsUnspecified() && !isLost(host) {
			if f.host == f.addr {
				f.host = host
			}
			f.lostAddr, f.addr = f.addr, host
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(localServerEvery):
		}
	}
	return nil
}

// watchServer returns errRestart when the server on this machine has left the address was, or the machine has got the
// address lost back. It returns nil when ctx ends.
func watchServer(ctx context.Context, p paths, was, lost string) error {
	for was != "" {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(localServerEvery):
		}
		if lost != "" && !isLost(lost) {
			return fmt.Errorf("this machine has the address %s again; %w", lost, errRestart)
		}
		if now := p.localServerAddr(); now != "" && now != was {
			return fmt.Errorf("the server on this machine has moved to %s; %w", now, errRestart)
		}
	}
	return nil
}
