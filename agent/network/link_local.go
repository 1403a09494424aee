package network

import (
	"fmt"
	"net/netip"
	"strings"

	"slipway/api"
)

// linkLocal has the addresses at which clouds hand out the credentials and the user data of a machine.
var linkLocal = netip.MustParsePrefix("169.254.0.0/16")

// ParseLinkLocal reads link-local addresses and networks that processes may reach.
func ParseLinkLocal(texts []string) (open []netip.Prefix, err error) {
	for _, text := range texts {
		full := text
		if !strings.Contains(text, "/") {
			full += "/32"
		}
		p, err := netip.ParsePrefix(full)
		if err != nil || p.Masked() != linkLocal && !inside(p, linkLocal) {
			return nil, api.Errorf(api.CodeInvalid,
				"--allow-link-local %.80q is no address or network in %s; processes need no flag to reach others", text, linkLocal)
		}
		open = append(open, p.Masked())
	}
	return open, nil
}

// linkLocalRules returns the chain that keeps processes from link-local addresses. It also ends connections that are
// already open, but lets processes answer a client with such an address. It refuses instead of dropping, because the
// SDKs of clouds look for a metadata service, and would wait for it.
func (n *Network) linkLocalRules() string {
	var open strings.Builder
	for _, p := range n.cfg.LinkLocal {
		fmt.Fprintf(&open, "		ip daddr %s accept\n", p)
	}
	return fmt.Sprintf(`	chain link_local {
		type filter hook forward priority filter - 1; policy accept;
		ip daddr != %s accept
		iifname != BRIDGE accept
		ct direction reply accept
%s		meta l4proto tcp reject with tcp reset
		reject with icmp type admin-prohibited
	}
`, linkLocal, &open)
}
