package network

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
)

const (
	portDefault  = 4789 // VXLAN (RFC 7348)
	rulePriority = 10088
)

// Direct determines how a peer on the same link is reached.
type Direct string

const (
	// DirectAuto avoids the overlay if the network between the nodes delivers packets with the addresses of processes.
	// Many networks drop them, especially those of clouds.
	DirectAuto Direct = "auto"
	// DirectAlways avoids the overlay without a test.
	DirectAlways Direct = "always"
	// DirectNever always uses the overlay.
	DirectNever Direct = "never"
)

// complete sets the defaults of a Config and rejects invalid values.
func (c *Config) complete() error {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Rack == "" {
		c.Rack = c.Name
	}
	if c.Port == 0 {
		c.Port = portDefault
	}
	c.WireGuard.Addr = netip.AddrPortFrom(cmp.Or(c.WireGuard.Addr.Addr(), c.Underlay),
		cmp.Or(c.WireGuard.Addr.Port(), api.WireGuardPort))
	if c.Direct == "" {
		c.Direct = DirectAuto
	}
	if c.resolvConfs == nil {
		c.resolvConfs = resolvConfs
	}
	if c.dmi == "" {
		c.dmi = "/sys/class/dmi/id"
	}
	if err := checkDirect(c.Direct); err != nil {
		return err
	}
	c.Subnet = c.Subnet.Masked()
	if !c.Cluster.IsValid() {
		return nil
	}
	c.Cluster = c.Cluster.Masked()
	switch {
	case !c.Cluster.Addr().Is4() || !c.Subnet.IsValid() || !inside(c.Subnet, c.Cluster):
		return api.Errorf(api.CodeInvalid, "the subnet %s of this node is no IPv4 subnet of the rack's network %s", c.Subnet,
			c.Cluster)
	case !c.Underlay.Is4():
		return api.Errorf(api.CodeInvalid,
			"the address %s of this node is no IPv4 address; start the agent with one that other nodes reach", c.Underlay)
	case c.Cluster.Contains(c.Underlay):
		return api.Errorf(api.CodeInvalid,
			"the address %s of this node lies inside the rack's network %s; give the rack another network", c.Underlay,
			c.Cluster)
	}
	if c.Direct == DirectAuto && filtersSources(c.dmi) {
		c.Direct = DirectNever
	}
	return nil
}

// filtersSources reports whether the machine is in a cloud that by default drops packets whose source is not the
// machine's address. DirectAuto makes no test there: nodes of earlier versions would answer it, but accept only
// packets over the overlay.
func filtersSources(dir string) bool {
	var made string
	for _, name := range []string{"sys_vendor", "bios_vendor", "product_name", "product_version"} {
		doc, _ := os.ReadFile(filepath.Join(dir, name)) // not every machine has all of these files
		made += " " + strings.ToLower(string(doc))
	}
	for _, cloud := range []string{
		"amazon", "google", "microsoft corporation", "alibaba", "digitalocean", "hetzner", "openstack", "oraclecloud",
		"scaleway", "vultr", "akamai", "linode", "ovh",
	} {
		if strings.Contains(made, cloud) {
			return true
		}
	}
	return false
}

// vni returns the VXLAN network identifier of a rack: 24 bits, never 0.
func vni(rack string) int {
	h := fnv.New64a()
	h.Write([]byte(rack))
	return int(h.Sum64()%(1<<24-1)) + 1
}

// overlayMAC returns the hardware address of a node on the overlay. It is derived from the node's subnet, so that
// nodes need not exchange it.
func overlayMAC(subnet netip.Prefix) net.HardwareAddr {
	a := subnet.Masked().Addr().As4()
	return net.HardwareAddr{2, 'S', a[0], a[1], a[2], a[3]} // locally administered
}

// ensureOverlay creates the VXLAN device, or changes only what differs in the existing one, and returns its index.
func (n *Network) ensureOverlay() (index int, err error) {
	want := &netlink.Vxlan{
		LinkAttrs: netlink.LinkAttrs{Name: n.overlay, MTU: n.mtu, HardwareAddr: overlayMAC(n.cfg.Subnet)},
		VxlanId:   vni(n.cfg.Rack), SrcAddr: n.cfg.Underlay.AsSlice(), Port: int(n.cfg.Port),
	}
	link, missing := netlink.LinkByName(n.overlay)
	if missing == nil && !sameOverlay(link, want) {
		if err := netlink.LinkDel(link); err != nil {
			return 0, fmt.Errorf("replace overlay %s: %w", n.overlay, err)
		}
		missing = unix.ENODEV
	}
	if missing != nil {
		switch err := netlink.LinkAdd(want); {
		case errors.Is(err, unix.EEXIST):
			return 0, api.Errorf(api.CodeConflict,
				"overlay %s: another device of this machine has VNI %d on UDP port %d; give the rack another port",
				n.overlay, want.VxlanId, want.Port)
		case err != nil:
			return 0, fmt.Errorf("create overlay %s: %w", n.overlay, err)
		}
		link = want
	}
	if !bytes.Equal(link.Attrs().HardwareAddr, want.HardwareAddr) {
		if err := netlink.LinkSetHardwareAddr(link, want.HardwareAddr); err != nil {
			return 0, fmt.Errorf("overlay %s: %w", n.overlay, err)
		}
	}
	if err := setMTU(link, n.mtu, netlink.LinkSetMTU); err != nil {
		return 0, fmt.Errorf("overlay %s: %w", n.overlay, err)
	}
	if err := noIPv6(n.overlay); err != nil {
		return 0, err
	}
	// The host of a peer replies to processes over the overlay, but this node's own packets to that host take another
	// route. Strict reverse-path filtering would drop the replies, so use the loose mode. That mode needs an address
	// on the device.
	if err := setAddress(link, ipNet(n.cfg.Subnet.Addr(), 32)); err != nil {
		return 0, fmt.Errorf("overlay: %w", err)
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/conf/"+n.overlay+"/rp_filter", []byte("2"), 0o644); err != nil {
		return 0, fmt.Errorf("overlay %s: %w", n.overlay, err)
	}
	switch err := netlink.LinkSetUp(link); {
	case errors.Is(err, unix.EADDRINUSE):
		return 0, api.Errorf(api.CodeConflict,
			"overlay %s: UDP port %d of the node is in use; stop what listens there, or give the rack another port", n.overlay,
			n.cfg.Port)
	case err != nil:
		return 0, fmt.Errorf("overlay %s: %w", n.overlay, err)
	}
	return link.Attrs().Index, nil
}

// sameOverlay reports whether a link can be changed into the wanted one without creating it again.
func sameOverlay(link netlink.Link, want *netlink.Vxlan) bool {
	have, ok := link.(*netlink.Vxlan)
	return ok && have.VxlanId == want.VxlanId && have.SrcAddr.Equal(want.SrcAddr) &&
		have.Port == want.Port && !have.Learning
}

// dropOverlay removes the devices, the routes and the routing rules, also those from a time when the rack had peers.
func (n *Network) dropOverlay() error {
	return errors.Join(n.dropDevice(), n.dropTunnel(), n.ensureRule(false), n.applyForwarding(0, forwarding{}))
}

func (n *Network) dropDevice() error {
	link, missing := netlink.LinkByName(n.overlay)
	if missing != nil {
		return nil
	}
	if err := netlink.LinkDel(link); err != nil {
		return fmt.Errorf("remove overlay %s: %w", n.overlay, err)
	}
	return nil
}

// prefixOf converts a network from netlink. It returns the zero value for anything but IPv4.
func prefixOf(n *net.IPNet) netip.Prefix {
	if n == nil {
		return netip.Prefix{}
	}
	ones, _ := n.Mask.Size()
	a, _ := netip.AddrFromSlice(n.IP.To4())
	return netip.PrefixFrom(a, ones)
}

func addrOf(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip.To4())
	return a
}

// inside reports whether a is a part of b, but not all of it.
func inside(a, b netip.Prefix) bool { return a.Bits() > b.Bits() && b.Contains(a.Addr()) }
