package channels

import (
	"fmt"
	"net/netip"
	"slices"
	"syscall"
)

// Guard keeps a channel that no admin has added away from what trusts the servers: the rack itself, and the addresses
// at which clouds hand out credentials.
type Guard struct {
	// Rack has the addresses of machines and processes.
	Rack []netip.Prefix
}

// closed are the networks that are special although they are neither loopback nor link-local.
var closed = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),          // this host
	netip.MustParsePrefix("fd00:ec2::/32"),      // the services of an instance at AWS
	netip.MustParsePrefix("100.100.100.200/32"), // and at Alibaba
}

// nat64 has the IPv6 addresses that a gateway turns into those of IPv4.
var nat64 = netip.MustParsePrefix("64:ff9b::/96")

// Check returns an error if the guard refuses an address.
func (g *Guard) Check(addr netip.Addr) error {
	if addr = addr.Unmap().WithZone(""); nat64.Contains(addr) {
		addr = netip.AddrFrom4([4]byte(addr.AsSlice()[12:]))
	}
	has := func(p netip.Prefix) bool { return p.Contains(addr) }
	switch {
	case !addr.IsGlobalUnicast() || slices.ContainsFunc(closed, has):
		return fmt.Errorf("%s is a local address, to which only a channel of an admin may lead; ask one to add it", addr)
	case slices.ContainsFunc(g.Rack, has):
		return fmt.Errorf("%s is in the rack, into which only a channel of an admin may lead; ask one to add it", addr)
	}
	return nil
}

// control checks a connection after its name was resolved, so that no later answer of DNS can change the address.
func (g *Guard) control(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return g.Check(to.Addr())
}
