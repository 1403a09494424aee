package network

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// RedirectDNS redirects the DNS queries of processes from port 53 of the gateway to another port; 0 stops that. The
// setting stays until the next call, even while no agent runs.
func (n *Network) RedirectDNS(ctx context.Context, port uint16) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == n.dnsPort {
		return nil
	}
	was := n.dnsPort
	n.dnsPort = port
	err := writeAtomic(n.dnsPortFile(), []byte(strconv.Itoa(int(port))))
	if err == nil {
		err = n.applyRules(ctx)
	}
	if err != nil {
		n.dnsPort = was
		return fmt.Errorf("redirect DNS queries to port %d: %w", port, err)
	}
	// Otherwise a client that keeps the same source port would be redirected to the previous port forever.
	if err := deleteFlows(dnsFlows(n.Gateway())); err != nil {
		return fmt.Errorf("delete the conntrack entries of DNS queries: %w", err)
	}
	return nil
}

func (n *Network) dnsPortFile() string { return filepath.Join(n.cfg.Dir, "names") }

// loadDNSPort reads the port to which queries were redirected, so that the first rules of this agent keep that.
func (n *Network) loadDNSPort() {
	doc, _ := os.ReadFile(n.dnsPortFile()) // no file if they were never redirected
	port, err := strconv.ParseUint(string(doc), 10, 16)
	if err == nil {
		n.dnsPort = uint16(port)
	}
}

// dnsFlows matches the conntrack entries of DNS queries to a gateway.
type dnsFlows netip.Addr

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (g dnsFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	f := flow.Forward
	return f.Protocol == unix.IPPROTO_UDP && f.DstPort == 53 && addrOf(f.DstIP) == netip.Addr(g)
}

// dnsRules returns the rules that redirect DNS queries.
func (n *Network) dnsRules() (chain, input string) {
	if n.dnsPort == 0 {
		return "", ""
	}
	return fmt.Sprintf(`	chain names {
		type nat hook prerouting priority dstnat; policy accept;
		iifname BRIDGE ip daddr GATEWAY meta l4proto { tcp, udp } th dport 53 dnat to GATEWAY:%d
	}
`, n.dnsPort), fmt.Sprintf("		iifname BRIDGE meta l4proto { tcp, udp } th dport %d ip daddr GATEWAY accept\n", n.dnsPort)
}
