package network

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/userns"
)

// Add creates the network of a process, or returns the existing one, and publishes ports of the node to it. On an
// error, it removes everything again.
func (n *Network) Add(ctx context.Context, id api.ProcessID, ports ...api.HostPort) (Endpoint, error) {
	return n.AddFor(ctx, id, api.ServiceKey{}, 0, HostPorts{Ports: ports})
}

// AddFor is Add for a copy of a service, or for a process with a user namespace; either may be the zero value. A copy
// gets the address that it last had, also after a reboot. A new user namespace with those IDs owns the network.
func (n *Network) AddFor(
	ctx context.Context, id api.ProcessID, service api.ServiceKey, users userns.Range, ports HostPorts,
) (Endpoint, error) {
	e, err := n.addAndPublish(ctx, applicant{id, service}, users, ports)
	if err == nil && service != (api.ServiceKey{}) {
		err = n.disk.Flush(ctx) // the claim must be on the disk before the address gets into a route table
	}
	return e, err
}

func (n *Network) addAndPublish(
	ctx context.Context, who applicant, users userns.Range, ports HostPorts,
) (Endpoint, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	id := who.process
	e, err := n.add(ctx, who, users)
	if err == nil {
		n.addrs[id] = e.Addr
		err = n.tellAddresses()
	}
	if err == nil {
		err = n.publish(ctx, id, e.Addr, ports)
	}
	if err != nil {
		return Endpoint{}, errors.Join(err, n.remove(context.WithoutCancel(ctx), id))
	}
	return e, nil
}

func (n *Network) add(ctx context.Context, who applicant, users userns.Range) (Endpoint, error) {
	id := who.process
	path := filepath.Join(n.namespaces(), string(id))
	e := Endpoint{NetNS: path, Gateway: n.Gateway(), Hostname: string(id)}
	// An existing network may be incomplete, because the agent was killed while it created it. If it has an address,
	// complete it.
	if addr, err := n.address(path); err == nil && n.finish(path, vethName(id), addr) == nil {
		e.Addr = addr
		n.grant(who, addr)
		return e, nil
	}
	if err := n.remove(ctx, id); err != nil {
		return Endpoint{}, err
	}
	addr, err := n.free(who)
	if err != nil {
		return Endpoint{}, err
	}
	_, reused := n.claims[addr]
	n.grant(who, addr)
	if err = createNamespace(path, users); err == nil {
		err = n.connect(path, vethName(id), addr)
	}
	if err == nil && !reused {
		err = n.saveLast(addr)
	}
	if err != nil {
		return Endpoint{}, fmt.Errorf("network of process %s: %w", id, err)
	}
	e.Addr = addr
	return e, ctx.Err()
}

// Remove removes the network of a process. It is no error if there is none. Other processes need not wait for it, but
// Add for the same one must.
func (n *Network) Remove(ctx context.Context, id api.ProcessID) error {
	n.mu.Lock()
	addr, err := n.beginRemoval(ctx, id)
	n.mu.Unlock()
	if err == nil {
		err = n.disconnect(id, addr)
	}
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.removeNamespace(id); err != nil {
		return err
	}
	n.release(func(other api.ProcessID) bool { return other == id })
	return n.tellAddresses()
}

// remove is Remove for a caller that holds the lock.
func (n *Network) remove(ctx context.Context, id api.ProcessID) error {
	addr, err := n.beginRemoval(ctx, id)
	if err == nil {
		err = n.disconnect(id, addr)
	}
	if err != nil {
		return err
	}
	return n.removeNamespace(id)
}

// beginRemoval returns the address of a process, if it has one, and keeps it taken until removeNamespace. It
// unpublishes the ports, so that none leads to an address that another process may get.
func (n *Network) beginRemoval(ctx context.Context, id api.ProcessID) (netip.Addr, error) {
	return n.addressOf(id), n.unpublish(ctx, id)
}

// addressOf returns the address of a process, and remembers it. It is not valid if the process has no network.
func (n *Network) addressOf(id api.ProcessID) netip.Addr {
	if _, known := n.addrs[id]; !known {
		if addr, err := n.address(filepath.Join(n.namespaces(), string(id))); err == nil {
			n.addrs[id] = addr
		}
	}
	return n.addrs[id]
}

// disconnect deletes the link of a process, and tells the others. For both, the kernel waits until all processors
// have passed a quiet state, which takes tens of milliseconds. It needs no lock.
func (n *Network) disconnect(id api.ProcessID, addr netip.Addr) error {
	if link, err := netlink.LinkByName(vethName(id)); err == nil {
		if err := netlink.LinkDel(link); err != nil && !errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("remove link of process %s: %w", id, err)
		}
	}
	if !addr.IsValid() {
		return nil
	}
	if err := n.announceGone(addr); err != nil { // clients then wait longer, which is no reason to keep the network
		n.cfg.Log.Warn("end of a process not announced", "process", id, "err", err)
	}
	return nil
}

func (n *Network) removeNamespace(id api.ProcessID) error {
	delete(n.addrs, id)
	path := filepath.Join(n.namespaces(), string(id))
	if err := unix.Unmount(path, unix.MNT_DETACH); err != nil && !errors.Is(err, unix.EINVAL) &&
		!errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("unmount namespace of process %s: %w", id, err)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove namespace of process %s: %w", id, err)
	}
	return nil
}

// vethName returns the name of the node's end of a process's veth pair: at most 15 bytes, made unique by a hash.
func vethName(id api.ProcessID) string {
	h := fnv.New64a()
	h.Write([]byte(id))
	return fmt.Sprintf("slv%011x", h.Sum64()>>20)
}

// connect creates a veth pair between the namespace at path and the bridge.
func (n *Network) connect(path, veth string, addr netip.Addr) error {
	bridge, err := netlink.LinkByName(n.bridge)
	if err != nil {
		return fmt.Errorf("bridge %s: %w", n.bridge, err)
	}
	ns, err := netns.GetFromPath(path)
	if err != nil {
		return fmt.Errorf("open namespace: %w", err)
	}
	defer ns.Close()
	pair := &netlink.Veth{
		LinkAttrs: netlink.LinkAttrs{Name: veth, MTU: n.mtu, MasterIndex: bridge.Attrs().Index},
		PeerName:  "eth0", PeerNamespace: netlink.NsFd(int(ns)),
	}
	if err := netlink.LinkAdd(pair); err != nil {
		return fmt.Errorf("create link: %w", err)
	}
	return n.finish(path, veth, addr)
}

// finish configures both ends of a veth pair. It changes nothing that is already right.
func (n *Network) finish(path, veth string, addr netip.Addr) error {
	outside, err := netlink.LinkByName(veth)
	if err != nil {
		return fmt.Errorf("find link: %w", err)
	}
	if err := setMTU(outside, n.mtu, netlink.LinkSetMTU); err != nil {
		return fmt.Errorf("link: %w", err)
	}
	if err := netlink.LinkSetUp(outside); err != nil {
		return fmt.Errorf("link: %w", err)
	}
	ns, err := netns.GetFromPath(path)
	if err != nil {
		return fmt.Errorf("open namespace: %w", err)
	}
	defer ns.Close()
	inside, err := netlink.NewHandleAt(ns)
	if err != nil {
		return fmt.Errorf("enter namespace: %w", err)
	}
	defer inside.Close()
	for _, name := range []string{"lo", "eth0"} {
		link, err := inside.LinkByName(name)
		if err != nil {
			return fmt.Errorf("find %s: %w", name, err)
		}
		if name == "eth0" {
			if err := setMTU(link, n.mtu, inside.LinkSetMTU); err != nil {
				return fmt.Errorf("link: %w", err)
			}
			if err := inside.AddrReplace(link, &netlink.Addr{IPNet: ipNet(addr, n.cfg.Subnet.Bits())}); err != nil {
				return fmt.Errorf("address %s: %w", addr, err)
			}
		}
		if err := inside.LinkSetUp(link); err != nil {
			return fmt.Errorf("bring %s up: %w", name, err)
		}
	}
	if err := inside.RouteReplace(&netlink.Route{Gw: net.IP(n.Gateway().AsSlice())}); err != nil {
		return fmt.Errorf("default route: %w", err)
	}
	return nil
}

// createNamespace creates a network namespace and bind-mounts it at path.
func createNamespace(path string, users userns.Range) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o444)
	if err != nil {
		return fmt.Errorf("create namespace: %w", err)
	}
	f.Close()
	var made interface {
		Fd() uintptr
		Close() error
	}
	if users == 0 {
		made, err = ns.TempNetNS()
	} else {
		made, err = users.NewNetwork()
	}
	if err != nil {
		return fmt.Errorf("create namespace: %w", err)
	}
	defer made.Close()
	if err := unix.Mount(fmt.Sprintf("/proc/self/fd/%d", made.Fd()), path, "none", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("bind namespace: %w", err)
	}
	return nil
}

// address returns the address of the process in a namespace.
func (n *Network) address(path string) (netip.Addr, error) {
	ns, err := netns.GetFromPath(path)
	if err != nil {
		return netip.Addr{}, err
	}
	defer ns.Close()
	inside, err := netlink.NewHandleAt(ns)
	if err != nil {
		return netip.Addr{}, err
	}
	defer inside.Close()
	link, err := inside.LinkByName("eth0")
	if err != nil {
		return netip.Addr{}, err
	}
	addrs, err := dump(func() ([]netlink.Addr, error) { return inside.AddrList(link, netlink.FAMILY_V4) })
	if err != nil {
		return netip.Addr{}, err
	}
	for _, a := range addrs {
		if ip, ok := netip.AddrFromSlice(a.IP.To4()); ok && n.cfg.Subnet.Contains(ip) {
			return ip, nil
		}
	}
	return netip.Addr{}, api.Errorf(api.CodeNotFound, "namespace %s has no address in %s", path, n.cfg.Subnet)
}

// free returns an unused address for a process.
func (n *Network) free(who applicant) (netip.Addr, error) {
	used := map[netip.Addr]bool{n.Gateway(): true}
	known := n.last.IsValid()
	entries, err := os.ReadDir(n.namespaces())
	if err != nil {
		return netip.Addr{}, fmt.Errorf("list namespaces: %w", err)
	}
	for _, e := range entries {
		a := n.addressOf(api.ProcessID(e.Name()))
		if !a.IsValid() {
			continue
		}
		used[a] = true
		if !known && (!n.last.IsValid() || n.last.Less(a)) {
			n.last = a
		}
	}
	return n.claims.choose(who, n.cfg.Subnet, n.last, used, time.Now())
}

// next returns the first unused host address of a subnet after last, and wraps around at the end. The first host
// address is the gateway, and the highest address is the broadcast address.
func next(subnet netip.Prefix, last netip.Addr, used map[netip.Addr]bool) (netip.Addr, error) {
	first := subnet.Masked().Addr().Next().Next()
	a := first
	if last.IsValid() && subnet.Contains(last.Next()) && subnet.Contains(last.Next().Next()) {
		a = last.Next()
	}
	for range 1 << (32 - subnet.Bits()) {
		if !subnet.Contains(a.Next()) {
			a = first
		}
		if a != subnet.Masked().Addr() && !used[a] {
			return a, nil
		}
		a = a.Next()
	}
	return netip.Addr{}, api.Errorf(api.CodeExhausted,
		"every address of %s, the subnet of this node, is in use; add a node, or run fewer and larger copies", subnet)
}
