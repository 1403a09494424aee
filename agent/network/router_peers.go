package network

import (
	"fmt"
	"net"
	"os"
	"slices"

	"slipway/agent/router/peers"
	"slipway/api"
)

// Peers returns the other nodes.
func (n *Network) Peers() []Peer {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.peers)
}

// TellRouter leaves the machines of the rack where the router reads them.
func (n *Network) TellRouter(rack peers.Rack) error {
	return writeJSON(peers.RackFile(n.cfg.Dir), rack)
}

// tellAddresses leaves the addresses of all processes where the router reads them. Routers refuse processes that are
// not in the list, so it must be complete.
func (n *Network) tellAddresses() error {
	entries, err := os.ReadDir(n.namespaces())
	if err != nil {
		return fmt.Errorf("list namespaces: %w", err)
	}
	for _, e := range entries {
		n.addressOf(api.ProcessID(e.Name()))
	}
	return writeJSON(peers.AddressesFile(n.cfg.Dir), n.addrs)
}

// probeRules returns lines for the input chain that admit the probes of other routers. These come from the gateway of a
// peer, an address that no process can use.
func (n *Network) probeRules() string {
	hostBits := net.IP(net.CIDRMask(n.cfg.Subnet.Bits(), 32))
	for i := range hostBits {
		hostBits[i] = ^hostBits[i]
	}
	from := fmt.Sprintf("		ip daddr GATEWAY ip saddr @subnets ip saddr & %s == 0.0.0.1", hostBits)
	return fmt.Sprintf("%s udp dport %d accept\n%[1]s icmp type echo-request accept\n", from, peers.Port)
}

func (n *Network) removeRouterFiles() error {
	if err := removeFile(peers.RackFile(n.cfg.Dir)); err != nil {
		return err
	}
	return removeFile(peers.AddressesFile(n.cfg.Dir))
}
