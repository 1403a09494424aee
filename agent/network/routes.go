package network

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
)

const (
	protocol  = 83      // identifies our routes and rules in the kernel
	mark      = 1 << 28 // one bit; marks connections from processes to hosts of peers
	tableMain = unix.RT_TABLE_MAIN
	// lastMetric is the metric of the route that rejects packets: every other route to the same network takes
	// precedence.
	lastMetric = 1<<32 - 2
)

// applyForwarding brings the kernel to the wanted state. It first adds what is missing, from forwarding entries up
// to routes, then removes what is obsolete in the reverse order. An overlay of 0 means that there is none.
func (n *Network) applyForwarding(overlay int, want forwarding) error {
	have, err := n.readForwarding(overlay)
	if err != nil {
		return err
	}
	var failed error
	eachMissing(want.fdb, have.fdb, func(r fdbEntry) { failed = errors.Join(failed, n.addFDBEntry(overlay, r)) })
	eachMissing(want.neighbours, have.neighbours, func(s neighbour) {
		failed = errors.Join(failed, n.addNeighbour(overlay, s))
	})
	eachMissing(want.routes, have.routes, func(r route) { failed = errors.Join(failed, n.addRoute(r)) })
	eachMissing(have.routes, want.routes, func(r route) { failed = errors.Join(failed, n.removeRoute(r, want)) })
	eachMissing(have.neighbours, want.neighbours, func(s neighbour) {
		failed = errors.Join(failed, removeNeighbour(overlay, s, want))
	})
	eachMissing(have.fdb, want.fdb, func(r fdbEntry) { failed = errors.Join(failed, removeFDBEntry(overlay, r, want)) })
	return failed
}

// eachMissing calls f for every key that is in a but not in b.
func eachMissing[K comparable](a, b map[K]bool, f func(K)) {
	for k := range a {
		if !b[k] {
			f(k)
		}
	}
}

// readForwarding reads our entries from the kernel.
func (n *Network) readForwarding(overlay int) (forwarding, error) {
	r := forwarding{routes: map[route]bool{}, neighbours: map[neighbour]bool{}, fdb: map[fdbEntry]bool{}}
	// RT_FILTER_TABLE with table 0 lists the routes of all tables.
	routes, err := dump(func() ([]netlink.Route, error) {
		return netlink.RouteListFiltered(netlink.FAMILY_V4, &netlink.Route{Protocol: protocol},
			netlink.RT_FILTER_TABLE|netlink.RT_FILTER_PROTOCOL)
	})
	if err != nil {
		return r, fmt.Errorf("list routes: %w", err)
	}
	for _, k := range routes {
		// The source address distinguishes racks on the same machine.
		if addrOf(k.Src) == n.Gateway() {
			r.routes[route{k.Table, prefixOf(k.Dst), addrOf(k.Gw), k.LinkIndex, k.Flags&unix.RTNH_F_ONLINK != 0}] = true
		}
	}
	if overlay == 0 {
		return r, nil
	}
	stations, err := neighbours(overlay, netlink.FAMILY_V4)
	if err != nil {
		return r, fmt.Errorf("list neighbours of overlay %s: %w", n.overlay, err)
	}
	for _, k := range stations {
		if k.State == netlink.NUD_PERMANENT {
			r.neighbours[neighbour{addrOf(k.IP), string(k.HardwareAddr)}] = true
		}
	}
	hosts, err := neighbours(overlay, unix.AF_BRIDGE)
	if err != nil {
		return r, fmt.Errorf("list FDB entries of overlay %s: %w", n.overlay, err)
	}
	for _, k := range hosts {
		if k.IP != nil {
			r.fdb[fdbEntry{string(k.HardwareAddr), addrOf(k.IP)}] = true
		}
	}
	return r, nil
}

func (n *Network) kernelRoute(r route) *netlink.Route {
	k := &netlink.Route{
		Table: r.table, Dst: ipNet(r.dst.Addr(), r.dst.Bits()), LinkIndex: r.link,
		Src: n.Gateway().AsSlice(), Protocol: protocol, Scope: netlink.SCOPE_UNIVERSE,
	}
	if !r.via.IsValid() {
		k.Type, k.Priority = unix.RTN_UNREACHABLE, lastMetric
		return k
	}
	k.Gw = r.via.AsSlice()
	if r.onlink {
		k.Flags = unix.RTNH_F_ONLINK
	}
	return k
}

func (n *Network) addRoute(r route) error {
	if err := netlink.RouteReplace(n.kernelRoute(r)); err != nil {
		return fmt.Errorf("route to %s by %s: %w", r.dst, r.via, err)
	}
	return nil
}

// removeRoute removes a route, unless a wanted one replaces it. If the replacement could not be added, the old route
// may be the only one that works.
func (n *Network) removeRoute(r route, want forwarding) error {
	for w := range want.routes {
		if w.table == r.table && w.dst == r.dst && w.via.IsValid() == r.via.IsValid() { // or the metrics differ
			return nil
		}
	}
	if err := netlink.RouteDel(n.kernelRoute(r)); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("remove route to %s by %s: %w", r.dst, r.via, err)
	}
	return nil
}

func kernelNeighbour(overlay int, s neighbour) *netlink.Neigh {
	return &netlink.Neigh{
		LinkIndex: overlay, Family: netlink.FAMILY_V4, State: netlink.NUD_PERMANENT,
		IP: s.addr.AsSlice(), HardwareAddr: net.HardwareAddr(s.mac),
	}
}

func (n *Network) addNeighbour(overlay int, s neighbour) error {
	if err := netlink.NeighSet(kernelNeighbour(overlay, s)); err != nil {
		return fmt.Errorf("neighbour %s of overlay %s: %w", s.addr, n.overlay, err)
	}
	return nil
}

func removeNeighbour(overlay int, s neighbour, want forwarding) error {
	for w := range want.neighbours {
		if w.addr == s.addr {
			return nil
		}
	}
	if err := netlink.NeighDel(kernelNeighbour(overlay, s)); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("remove neighbour %s of the overlay: %w", s.addr, err)
	}
	return nil
}

func kernelFDBEntry(overlay int, r fdbEntry) *netlink.Neigh {
	return &netlink.Neigh{
		LinkIndex: overlay, Family: unix.AF_BRIDGE, State: netlink.NUD_PERMANENT, Flags: netlink.NTF_SELF,
		IP: r.host.AsSlice(), HardwareAddr: net.HardwareAddr(r.mac),
	}
}

func (n *Network) addFDBEntry(overlay int, r fdbEntry) error {
	if err := netlink.NeighSet(kernelFDBEntry(overlay, r)); err != nil {
		return fmt.Errorf("FDB entry %s of overlay %s: %w", r.host, n.overlay, err)
	}
	return nil
}

func removeFDBEntry(overlay int, r fdbEntry, want forwarding) error {
	for w := range want.fdb {
		if w.mac == r.mac {
			return nil
		}
	}
	if err := netlink.NeighDel(kernelFDBEntry(overlay, r)); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("remove FDB entry %s of the overlay: %w", r.host, err)
	}
	return nil
}

// ensureRule adds or removes the rule that makes connections from processes to hosts of peers use our routing table.
// Replies of processes to those hosts are not marked: they go back on the path of the request, as strict reverse-path
// filtering requires. A second rule does the same for what the node forwards through the tunnel for others. Rules for
// former subnets of the node are removed.
func (n *Network) ensureRule(wanted bool) error {
	rules, err := dump(func() ([]netlink.Rule, error) { return netlink.RuleList(netlink.FAMILY_V4) })
	if err != nil {
		return fmt.Errorf("list routing rules: %w", err)
	}
	type origin struct {
		subnet netip.Prefix
		link   string
	}
	missing := map[origin]bool{
		{subnet: n.cfg.Subnet}: wanted, {link: n.tunnel.name}: wanted && n.tunnel.Phase != api.EncryptionOff,
	}
	for _, r := range rules {
		if r.Table != n.routing {
			continue
		}
		if from := (origin{prefixOf(r.Src), r.IifName}); missing[from] && r.Priority == rulePriority && r.Mark == mark {
			missing[from] = false
			continue
		}
		if err := netlink.RuleDel(&r); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("remove routing rule from %s: %w", r.Src, err)
		}
	}
	for from, add := range missing {
		if !add {
			continue
		}
		rule := netlink.NewRule()
		rule.Family, rule.Table, rule.Priority, rule.Protocol = netlink.FAMILY_V4, n.routing, rulePriority, protocol
		rule.Mark, rule.Mask, rule.IifName = mark, new(uint32(mark)), from.link
		if from.subnet.IsValid() {
			rule.Src = ipNet(from.subnet.Addr(), from.subnet.Bits())
		}
		if err := netlink.RuleAdd(rule); err != nil {
			return fmt.Errorf("routing rule from %s: %w", cmp.Or(from.link, from.subnet.String()), err)
		}
	}
	return nil
}
