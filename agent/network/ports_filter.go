package network

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// filter returns the rules that drop a new connection to a host port if its source is not admitted. They come before
// the rule that forwards the port.
func (h HostPorts) filter() string {
	var rules strings.Builder
	for _, p := range h.Ports {
		drop := func(source string) {
			fmt.Fprintf(&rules, "\t\tfib daddr type local %s dport %d %sdrop\n", p.Protocol, p.Host, source)
		}
		for _, access := range h.Access {
			if !access.Covers(p) {
				continue
			}
			if denied := rangesOf(access.Denylist); denied != "" {
				drop("ip saddr { " + denied + " } ")
			}
			if allowed := rangesOf(access.Whitelist); allowed != "" {
				drop("ip saddr != { " + allowed + " } ")
			} else if len(access.Whitelist) > 0 { // it has only IPv6 ranges, and host ports only have IPv4
				drop("")
			}
		}
	}
	return rules.String()
}

// rangesOf returns the IPv4 ranges of a list as the elements of a set. It leaves out those that lie within another,
// because the elements of a set must not overlap.
func rangesOf(cidrs []string) string {
	var ranges []netip.Prefix
	for _, cidr := range cidrs {
		if p, err := netip.ParsePrefix(cidr); err == nil && p.Addr().Is4() {
			ranges = append(ranges, p.Masked())
		}
	}
	slices.SortFunc(ranges, netip.Prefix.Compare)
	var elements []string
	var last netip.Prefix
	for _, p := range ranges {
		if !last.Overlaps(p) {
			elements, last = append(elements, p.String()), p
		}
	}
	return strings.Join(elements, ", ")
}
