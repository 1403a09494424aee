// Package forbidden lists the addresses to which the rack does not connect on behalf of a user: for an alert channel, a
// git URL, a build or a log drain in a manifest. Other private networks are not on the list, because that is where a
// company has its git server, its registry and its syslog server.
package forbidden

import (
	"net"
	"net/netip"
	"slices"
)

// Class says why an address is forbidden. Its text completes the sentence "The address is ...".
type Class string

// The classes of addresses.
const (
	Allowed Class = ""
	Local   Class = "a local address"
	Rack    Class = "in the rack"
	Machine Class = "an address of the machine itself"
)

// local has the networks that belong to the class Local, although netip considers them global.
var local = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),          // this host
	netip.MustParsePrefix("fd00:ec2::/32"),      // the instance services of AWS
	netip.MustParsePrefix("100.100.100.200/32"), // the metadata service of Alibaba Cloud
	netip.MustParsePrefix("168.63.129.16/32"),   // the host services of Azure
}

// reserved has the networks that are not on the internet, although netip considers them neither private nor local.
var reserved = []netip.Prefix{
	netip.MustParsePrefix("100.64.0.0/10"), // carrier-grade NAT and VPNs
	netip.MustParsePrefix("192.0.0.0/24"),
	netip.MustParsePrefix("240.0.0.0/4"),
	netip.MustParsePrefix("2001::/32"), // Teredo and 6to4, which can contain any IPv4 address
	netip.MustParsePrefix("2002::/16"),
}

// publicIPv6 contains all IPv6 addresses on the internet. It leaves out those of NAT64.
var publicIPv6 = netip.MustParsePrefix("2000::/3")

// nat64 has the IPv6 addresses that a gateway translates to IPv4.
var nat64 = netip.MustParsePrefix("64:ff9b::/96")

// Classify returns the class of an address, in whichever form it is written. Local addresses are forbidden to every
// caller. The caller passes the addresses of its machine, and the networks of the rack unless it may reach those.
func Classify(addr netip.Addr, machine []net.Addr, rack []netip.Prefix) Class {
	addr = addr.Unmap().WithZone("")
	if nat64.Contains(addr) {
		addr = netip.AddrFrom4([4]byte(addr.AsSlice()[12:]))
	}
	contains := func(p netip.Prefix) bool { return p.Contains(addr) }
	equals := func(a net.Addr) bool {
		own, ok := a.(*net.IPNet)
		return ok && own.IP.Equal(addr.AsSlice())
	}
	switch {
	case !addr.IsGlobalUnicast() || slices.ContainsFunc(local, contains):
		return Local
	case slices.ContainsFunc(rack, contains):
		return Rack
	case slices.ContainsFunc(machine, equals):
		return Machine
	}
	return Allowed
}

// Public reports whether an address is on the internet. It is the stricter rule, for connections that have no business
// in a private network, such as the check of a domain.
func Public(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	if Classify(addr, nil, reserved) != Allowed || addr.IsPrivate() {
		return false
	}
	return addr.Is4() || publicIPv6.Contains(addr)
}
