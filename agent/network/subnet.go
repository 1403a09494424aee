package network

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// initSubnet determines the subnet of the node. If the bridge has a different one, that is replaced, unless processes
// still use it.
func (n *Network) initSubnet() error {
	has, err := n.bridgeSubnet()
	if err != nil {
		return err
	}
	switch {
	case !n.cfg.Subnet.IsValid() && has.IsValid():
		n.cfg.Subnet = has
		return nil
	case !n.cfg.Subnet.IsValid():
		return n.chooseSubnet()
	case n.cfg.Subnet == has:
		return nil
	case has.IsValid():
		if err := n.removeOldNamespaces(has); err != nil {
			return err
		}
	}
	return n.checkSubnetFree()
}

// bridgeSubnet returns the subnet of the bridge, or the zero value if there is none.
func (n *Network) bridgeSubnet() (netip.Prefix, error) {
	link, err := netlink.LinkByName(n.bridge)
	if err != nil {
		return netip.Prefix{}, nil // it is created later
	}
	addrs, err := addresses(link)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("addresses of bridge %s: %w", n.bridge, err)
	}
	for _, a := range addrs {
		if p := prefixOf(a.IPNet); p.IsValid() {
			return p.Masked(), nil
		}
	}
	return netip.Prefix{}, nil
}

// removeOldNamespaces removes the namespaces of the node's former subnet. It fails if a process still runs in one.
func (n *Network) removeOldNamespaces(has netip.Prefix) error {
	entries, err := os.ReadDir(n.namespaces())
	if err != nil {
		return fmt.Errorf("list namespaces: %w", err)
	}
	inhabited, err := usedNamespaces(procDir)
	if err != nil {
		return err
	}
	var living []string
	for _, e := range entries {
		var st unix.Stat_t
		if err := unix.Stat(filepath.Join(n.namespaces(), e.Name()), &st); err == nil && inhabited[st.Ino] {
			living = append(living, e.Name())
		}
	}
	if len(living) > 0 {
		return api.Errorf(api.CodeConflict,
			"the servers gave this node the subnet %s, but its processes live in %s: %s. The node was removed from the rack and joined again; stop the containers of these processes, or reboot the machine, then start the agent again",
			n.cfg.Subnet, has, strings.Join(living, ", "))
	}
	for _, e := range entries {
		if err := n.removeNamespace(api.ProcessID(e.Name())); err != nil {
			return err
		}
	}
	return n.forgetLast()
}

// usedNamespaces returns the inodes of all network namespaces in which a process of the machine runs.
func usedNamespaces(proc string) (map[uint64]bool, error) {
	dirs, err := filepath.Glob(filepath.Join(proc, "[0-9]*"))
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	out := map[uint64]bool{}
	for _, dir := range dirs {
		var st unix.Stat_t
		if err := unix.Stat(filepath.Join(dir, "ns/net"), &st); err == nil { // otherwise the process has ended
			out[st.Ino] = true
		}
	}
	return out, nil
}

// chooseSubnet chooses a /20 of 10.88.0.0/13 that overlaps none of the node's addresses and routes. The search begins
// at a block that depends on the rack's name.
func (n *Network) chooseSubnet() error {
	taken, err := usedPrefixes()
	if err != nil {
		return err
	}
	h := fnv.New32a()
	h.Write([]byte(n.cfg.Name))
	const blocks = 128 // /20 in a /13
	for i := range uint32(blocks) {
		block := (h.Sum32() + i) % blocks
		p := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(88 + block/16), byte(block % 16 * 16), 0}), 20)
		free := true
		for _, t := range taken {
			free = free && !t.Prefix.Overlaps(p)
		}
		if free {
			n.cfg.Subnet = p
			return nil
		}
	}
	return api.Errorf(api.CodeExhausted,
		"the routes of this machine leave no /20 of 10.88.0.0/13 for processes; see which take it: ip -4 route")
}

// checkSubnetFree rejects a subnet that something else on the machine uses, such as another rack. A route to a wider
// network that contains the whole cluster does not matter, because the longer prefix wins.
func (n *Network) checkSubnetFree() error {
	taken, err := usedPrefixes()
	if err != nil {
		return err
	}
	wide := n.cfg.Subnet.Bits()
	if n.cfg.Cluster.IsValid() {
		wide = n.cfg.Cluster.Bits()
	}
	for _, t := range taken {
		if t.Prefix.Overlaps(n.cfg.Subnet) && t.Prefix.Bits() >= wide && t.link != n.bridge &&
			t.link != n.overlay && t.protocol != protocol {
			return api.Errorf(api.CodeConflict,
				"the subnet %s of this node overlaps %s, which link %s of the machine has; give the rack another network, or remove that link", n.cfg.Subnet, t.Prefix, t.link)
		}
	}
	return nil
}

// usedPrefix is the destination of a route of the node.
type usedPrefix struct {
	netip.Prefix
	link     string
	protocol netlink.RouteProtocol
}

// usedPrefixes returns the destinations of the node's routes, except for the default route.
func usedPrefixes() ([]usedPrefix, error) {
	routes, err := dump(func() ([]netlink.Route, error) { return netlink.RouteList(nil, netlink.FAMILY_V4) })
	if err != nil {
		return nil, fmt.Errorf("list routes: %w", err)
	}
	all, err := links()
	if err != nil {
		return nil, fmt.Errorf("list links: %w", err)
	}
	var out []usedPrefix
	for _, r := range routes {
		p := prefixOf(r.Dst)
		if !p.IsValid() || p.Bits() == 0 {
			continue
		}
		t := usedPrefix{Prefix: p, protocol: r.Protocol}
		if i := slices.IndexFunc(all, func(l netlink.Link) bool { return l.Attrs().Index == r.LinkIndex }); i >= 0 {
			t.link = all[i].Attrs().Name
		}
		out = append(out, t)
	}
	return out, nil
}

func (n *Network) lastFile() string { return filepath.Join(n.cfg.Dir, "last") }

// loadLast reads the last assigned address. Without it, the search for a free one begins after the highest in use.
func (n *Network) loadLast() {
	doc, _ := os.ReadFile(n.lastFile()) // no file if no address was ever assigned
	if a, err := netip.ParseAddr(string(doc)); err == nil && n.cfg.Subnet.Contains(a) {
		n.last = a
	}
}

// saveLast stores the last assigned address, so that a restarted agent also reuses addresses as late as possible.
func (n *Network) saveLast(a netip.Addr) error {
	n.last = a
	return writeAtomic(n.lastFile(), []byte(a.String()))
}

func (n *Network) forgetLast() error {
	n.last = netip.Addr{}
	return removeFile(n.lastFile())
}
