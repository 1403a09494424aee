package firewall

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/agent/network"
	"slipway/internal/isolation"
)

// Connections returns the connections between processes that the kernel tracks, however old they are.
func (f *Firewall) Connections() ([]isolation.Connection, error) {
	flows, err := network.Flows()
	if err != nil {
		return nil, err
	}
	return connectionsIn(flows, &isolation.Table{Network: f.cfg.Network, SubnetBits: f.cfg.Subnet.Bits()}), nil
}

// connectionsIn takes each callee from the direction of the replies, because a host port or a steady address is
// translated on the way.
func connectionsIn(flows []*netlink.ConntrackFlow, t *isolation.Table) []isolation.Connection {
	all := map[isolation.Connection]bool{}
	for _, flow := range flows {
		from, _ := netip.AddrFromSlice(flow.Forward.SrcIP) // an invalid address is not that of a process
		to, _ := netip.AddrFromSlice(flow.Reverse.SrcIP)
		udp := flow.Forward.Protocol == unix.IPPROTO_UDP
		c := isolation.Connection{From: from.Unmap(), To: to.Unmap(),
			Port: isolation.Port{Number: flow.Reverse.SrcPort, UDP: udp}}
		if (udp || flow.Forward.Protocol == unix.IPPROTO_TCP) && t.ForProcesses(c.From) && t.ForProcesses(c.To) {
			all[c] = true
		}
	}
	return slices.Collect(maps.Keys(all))
}
