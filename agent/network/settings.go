package network

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
)

// ConnectionsMin is the size to which a node raises the kernel's connection tracking table. Each request through the
// router leaves an entry for two minutes, and the default of a small machine is enough for only 65 a second.
const ConnectionsMin = 262144

const (
	connectionsCount = "net/netfilter/nf_conntrack_count"
	connectionsMax   = "net/netfilter/nf_conntrack_max"
)

// Connections describes the connection tracking table. When that is full, the kernel drops new connections.
type Connections struct{ Count, Max int }

// ConnectionTable returns the state of the table; the zero value if the kernel has none yet.
func ConnectionTable() Connections {
	count, _ := strconv.Atoi(readSetting(connectionsCount))
	most, _ := strconv.Atoi(readSetting(connectionsMax))
	return Connections{count, most}
}

// NearlyFull reports whether more than 90% of the table are in use.
func (c Connections) NearlyFull() bool { return c.Max > 0 && c.Count*10 > c.Max*9 }

// TooSmall reports whether the table has a limit below ConnectionsMin.
func (c Connections) TooSmall() bool { return c.Max > 0 && c.Max < ConnectionsMin }

// readSetting returns the value of a file below /proc/sys; "" if the kernel lacks it.
func readSetting(name string) string {
	value, _ := os.ReadFile("/proc/sys/" + name)
	return strings.TrimSpace(string(value))
}

func writeSetting(name, value string) error {
	return os.WriteFile("/proc/sys/"+name, []byte(value), 0o644)
}

// switches returns the settings that must be 1.
func (n *Network) switches() []string {
	all := []string{
		"net/ipv4/conf/" + n.bridge + "/forwarding",
		// Published ports also work from the node's loopback address. This opens nothing else: the input chain drops what
		// processes send to the node.
		"net/ipv4/conf/" + n.bridge + "/route_localnet",
	}
	if n.cfg.Temporary {
		return all
	}
	for _, link := range n.outerLinks() {
		all = append(all, "net/ipv4/conf/"+link+"/forwarding")
	}
	return slices.Insert(all, 0, "net/ipv4/ip_forward")
}

// outerLinks returns the links on which packets for processes arrive: from the internet, and from other nodes. The
// kernel forwards a packet only if the link on which it arrived allows that, whatever ip_forward says. The machine's
// other links are left as their administrator has set them, and so is a link that cannot be found right now.
func (n *Network) outerLinks() (names []string) {
	indexes := []int{n.tunnel.index}
	routes, _ := netlink.RouteGet(internetAddr)
	for _, route := range routes {
		indexes = append(indexes, route.LinkIndex)
	}
	addrs, _ := addresses(nil)
	for _, a := range addrs {
		if addrOf(a.IP) == n.cfg.Underlay {
			indexes = append(indexes, a.LinkIndex)
		}
	}
	all, _ := links()
	for _, link := range all {
		if l := link.Attrs(); l.Name == n.overlay || slices.Contains(indexes, l.Index) {
			names = append(names, l.Name)
		}
	}
	return names
}

// applySettings gives the kernel the settings that the network needs, and returns the names of those that it changed.
// Hardening scripts and "sysctl --system" reset them under a running node.
func (n *Network) applySettings() (changed []string, err error) {
	for _, name := range n.switches() {
		if readSetting(name) == "1" {
			continue
		}
		if err := writeSetting(name, "1"); err != nil {
			return changed, fmt.Errorf("switch on a kernel setting: %w", err)
		}
		changed = append(changed, name)
	}
	// In a container, only the host may change the limit. The node reports it if the table then fills up.
	if !n.cfg.Temporary && ConnectionTable().TooSmall() &&
		writeSetting(connectionsMax, strconv.Itoa(ConnectionsMin)) == nil {
		changed = append(changed, connectionsMax)
	}
	return changed, nil
}

// RepairBridge does at once what Run does for the bridge every few seconds.
func (n *Network) RepairBridge() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.repairBridge()
}

// repairBridge restores the settings of the kernel, and the state and the address of the bridge. It does not replace a
// deleted bridge: the processes would not be connected to the new one, and the probe would no longer report that.
func (n *Network) repairBridge() error {
	link, err := netlink.LinkByName(n.bridge)
	if err != nil {
		return fmt.Errorf("bridge %s: %w", n.bridge, err)
	}
	changed, err := n.applySettings()
	if len(changed) > 0 {
		n.cfg.Log.Warn("kernel settings restored", "settings", strings.ReplaceAll(strings.Join(changed, " "), "/", "."))
	}
	there, unread := addresses(link)
	hasGateway := slices.ContainsFunc(there, func(a netlink.Addr) bool { return addrOf(a.IP) == n.Gateway() })
	if unread != nil || hasGateway && link.Attrs().Flags&net.FlagUp != 0 {
		return errors.Join(err, unread)
	}
	n.cfg.Log.Warn("bridge set up again: it was down, or had lost its address", "bridge", n.bridge)
	return errors.Join(err, n.ensureBridge())
}
