package network

import (
	"net/netip"
	"os"
	"strings"
)

// resolvConfs name the name servers of a machine. With systemd-resolved, the first file has only its stub.
var resolvConfs = []string{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"}

// nameServers returns the addresses of the name servers in files like resolv.conf.
func nameServers(files []string) (out []netip.Addr) {
	for _, file := range files {
		text, _ := os.ReadFile(file) // a machine need not have it
		for line := range strings.Lines(string(text)) {
			words := strings.Fields(line)
			if len(words) < 2 || words[0] != "nameserver" {
				continue
			}
			if addr, err := netip.ParseAddr(words[1]); err == nil {
				out = append(out, addr)
			}
		}
	}
	return out
}

// around returns the fewest prefixes that cover an IPv4 network but for some addresses.
func around(network netip.Prefix, spared []netip.Addr) []netip.Prefix {
	parts := []netip.Prefix{network}
	for _, addr := range spared {
		var rest []netip.Prefix
		for _, part := range parts {
			if hole := netip.PrefixFrom(addr, 32); part != hole {
				rest = append(rest, Outside(part, hole)...)
			}
		}
		parts = rest
	}
	return parts
}
