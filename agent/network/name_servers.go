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
	for _, addr := range spared {
		if !network.Contains(addr) {
			continue
		}
		if network.IsSingleIP() {
			return nil
		}
		bit := network.Bits()
		upper := network.Addr().As4()
		upper[bit/8] |= 0x80 >> (bit % 8)
		return append(
			around(netip.PrefixFrom(network.Addr(), bit+1), spared),
			around(netip.PrefixFrom(netip.AddrFrom4(upper), bit+1), spared)...)
	}
	return []netip.Prefix{network}
}
