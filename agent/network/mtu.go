package network

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"slipway/api"
)

const (
	mtuUsual = 1500 // Ethernet, in bytes
	overhead = 50   // VXLAN over IPv4, in bytes
)

// internetAddr is an address that no machine has (RFC 5737). The route to it is the route to the internet.
var internetAddr = net.IPv4(198, 51, 100, 1)

// internetMTU returns the MTU of the route to the internet, in bytes, but at most 1500. Remote hosts choose the size of
// their packets by the MTU of the process's link. Many networks silently drop packets that are too large for the
// route, and TLS handshakes then fail because of their certificates.
func internetMTU() (int, error) {
	routes, err := netlink.RouteGet(internetAddr)
	if err != nil || len(routes) == 0 {
		return mtuUsual, nil // a machine without a route to the internet
	}
	link, err := netlink.LinkByIndex(routes[0].LinkIndex)
	if err != nil {
		return 0, fmt.Errorf("link to the internet: %w", err)
	}
	mtu := min(mtuUsual, link.Attrs().MTU)
	if routes[0].MTU > 0 {
		mtu = min(mtu, routes[0].MTU)
	}
	return mtu, nil
}

// underlayMTU returns the MTU of the link with the node's address, in bytes. If that is the loopback, in a rack on one
// machine, it returns the MTU of the route to the internet.
func (n *Network) underlayMTU() (int, error) {
	all, err := links()
	if err != nil {
		return 0, fmt.Errorf("list links: %w", err)
	}
	addrs, err := addresses(nil)
	if err != nil {
		return 0, fmt.Errorf("list addresses: %w", err)
	}
	for _, a := range addrs {
		if prefixOf(a.IPNet).Addr() != n.cfg.Underlay {
			continue
		}
		for _, l := range all {
			if l.Attrs().Index == a.LinkIndex {
				if l.Attrs().Flags&net.FlagLoopback != 0 {
					return internetMTU()
				}
				return l.Attrs().MTU, nil
			}
		}
	}
	return 0, api.Errorf(api.CodeInvalid,
		"no link of this machine has the address %s, which other nodes would reach it by; start the agent with one that it has, or wait until it has that one", n.cfg.Underlay)
}

// processMTU returns the MTU of the processes, given that of the link to other nodes. When the first peer arrives,
// resize lowers it in the processes that run.
func (n *Network) processMTU(underlay int) int {
	switch {
	case n.tunnel.Phase == api.EncryptionOff, n.tunnel.Phase == api.EncryptionTesting:
		return underlay - overhead
	case n.needsTunnel():
		return min(underlay, mtuUsual) - tunnelOverhead // peers may be anywhere
	}
	return underlay
}

// resizeSingleNode sets the MTU in a rack of one node, to that of the route to the internet.
func (n *Network) resizeSingleNode() (err error) {
	if n.mtu, err = internetMTU(); err != nil {
		return err
	}
	return n.resize()
}

// resize sets the MTU of the bridge and the processes.
func (n *Network) resize() error {
	bridge, err := netlink.LinkByName(n.bridge)
	if err != nil {
		return fmt.Errorf("bridge %s: %w", n.bridge, err)
	}
	if err := setMTU(bridge, n.mtu, netlink.LinkSetMTU); err != nil {
		return fmt.Errorf("bridge %s: %w", n.bridge, err)
	}
	all, err := links()
	if err != nil {
		return fmt.Errorf("list links: %w", err)
	}
	var outside []netlink.Link
	for _, l := range all {
		if l.Attrs().MasterIndex == bridge.Attrs().Index && l.Attrs().MTU != n.mtu {
			outside = append(outside, l)
		}
	}
	if len(outside) == 0 {
		return nil
	}
	entries, err := os.ReadDir(n.namespaces())
	if err != nil {
		return fmt.Errorf("list namespaces: %w", err)
	}
	for _, e := range entries {
		// An incomplete network gets its MTU when it is completed.
		if err := n.resizeInside(filepath.Join(n.namespaces(), e.Name())); err != nil {
			n.cfg.Log.Debug("MTU of a process not set", "process", e.Name(), "err", err)
		}
	}
	// Change the node's ends last: they show what is left to do, should the agent be killed before.
	for _, l := range outside {
		if err := netlink.LinkSetMTU(l, n.mtu); err != nil && !errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("link %s: %w", l.Attrs().Name, err)
		}
	}
	return nil
}

func (n *Network) resizeInside(path string) error {
	ns, err := netns.GetFromPath(path)
	if err != nil {
		return err
	}
	defer ns.Close()
	handle, err := netlink.NewHandleAt(ns)
	if err != nil {
		return err
	}
	defer handle.Close()
	link, err := handle.LinkByName("eth0")
	if err != nil {
		return err
	}
	return setMTU(link, n.mtu, handle.LinkSetMTU)
}

// setMTU sets the MTU of a link, unless it already has it.
func setMTU(link netlink.Link, mtu int, set func(netlink.Link, int) error) error {
	if link.Attrs().MTU == mtu {
		return nil
	}
	if err := set(link, mtu); err != nil {
		return fmt.Errorf("MTU %d: %w", mtu, err)
	}
	return nil
}
