package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// published has the ports of the node that lead to one process. Each process has a file with them, next to the
// namespaces, so that a restarted agent writes the same rules.
type published struct {
	Addr netip.Addr `json:"addr"`
	HostPorts
}

// HostPorts are the ports of the node that lead to a process, and who may connect to them.
type HostPorts struct {
	Ports  []api.HostPort   `json:"ports"`
	Access []api.PortAccess `json:"access,omitempty"`
}

func (n *Network) portsDir() string { return filepath.Join(n.cfg.Dir, "ports") }

// loadPorts reads the files of the processes that still have the address in their file. It deletes the others: they
// are left over from an interrupted write or removal, or from a process whose network no longer exists.
func (n *Network) loadPorts() error {
	n.ports = map[api.ProcessID]published{}
	entries, err := os.ReadDir(n.portsDir())
	if err != nil {
		return fmt.Errorf("list host ports: %w", err)
	}
	for _, e := range entries {
		file, id := filepath.Join(n.portsDir(), e.Name()), api.ProcessID(e.Name())
		var p published
		doc, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(doc, &p)
		}
		addr, gone := n.address(filepath.Join(n.namespaces(), e.Name()))
		if err != nil || gone != nil || addr != p.Addr {
			if err := os.Remove(file); err != nil {
				return fmt.Errorf("remove host ports of process %s: %w", id, err)
			}
			continue
		}
		n.ports[id] = p
	}
	return nil
}

// publish makes ports of the node lead to a process. They replace the previous ports of that process.
func (n *Network) publish(ctx context.Context, id api.ProcessID, addr netip.Addr, wanted HostPorts) error {
	ports := wanted.Ports
	was, any := n.ports[id]
	if len(ports) == 0 && !any {
		return nil
	}
	if len(ports) == 0 {
		return n.unpublish(ctx, id)
	}
	if err := n.checkPortsFree(id, ports); err != nil {
		return err
	}
	now := published{Addr: addr, HostPorts: wanted}
	if any && was.Addr == addr && slices.Equal(was.Ports, ports) && was.filter() == now.filter() {
		return n.hairpin(id)
	}
	if err := n.savePorts(id, now); err != nil {
		return err
	}
	n.ports[id] = now
	if err := n.applyRules(ctx); err != nil {
		delete(n.ports, id)
		return errors.Join(err, os.Remove(filepath.Join(n.portsDir(), string(id))))
	}
	return errors.Join(n.hairpin(id), deleteUDPFlows(ports))
}

// savePorts writes the file of a process atomically.
func (n *Network) savePorts(id api.ProcessID, p published) error {
	doc, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("host ports of process %s: %w", id, err)
	}
	// loadPorts deletes the temporary file if this is interrupted.
	if err := writeAtomic(filepath.Join(n.portsDir(), string(id)), doc); err != nil {
		return fmt.Errorf("host ports of process %s: %w", id, err)
	}
	return nil
}

// unpublish removes the published ports of a process.
func (n *Network) unpublish(ctx context.Context, id api.ProcessID) error {
	was, any := n.ports[id]
	if !any {
		return nil
	}
	delete(n.ports, id)
	if err := n.applyRules(ctx); err != nil {
		n.ports[id] = was
		return fmt.Errorf("host ports of process %s: %w", id, err)
	}
	if err := os.Remove(filepath.Join(n.portsDir(), string(id))); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("host ports of process %s: %w", id, err)
	}
	return deleteUDPFlows(was.Ports)
}

// checkPortsFree rejects ports that lead to another process, or on which a program of the node listens.
func (n *Network) checkPortsFree(id api.ProcessID, ports []api.HostPort) error {
	for _, p := range ports {
		for _, other := range slices.Sorted(maps.Keys(n.ports)) {
			if other != id && (api.Usage{Grant: api.Grant{HostPorts: n.ports[other].Ports}}).HoldsPort(p.Host, p.Protocol) {
				return api.Errorf(api.CodeConflict, "%s leads to process %s", p.Name(), other)
			}
		}
		who, err := portOwner(procDir, p)
		if err != nil {
			return err
		}
		if who != "" {
			return api.Errorf(api.CodeConflict, "%s is in use by %s on the node; stop that, or choose another port", p.Name(),
				who)
		}
	}
	return nil
}

// hairpin lets a process reach itself at its published port. If the kernel filters bridged packets, such a packet
// leaves the bridge on the port on which it came in.
func (n *Network) hairpin(id api.ProcessID) error {
	link, err := netlink.LinkByName(vethName(id))
	if err == nil {
		err = netlink.LinkSetHairpin(link, true)
	}
	if err != nil {
		return fmt.Errorf("link of process %s: %w", id, err)
	}
	return nil
}

// udpFlows matches the conntrack entries of UDP traffic to ports of the node.
type udpFlows []api.HostPort

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f udpFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	return flow.Forward.Protocol == unix.IPPROTO_UDP &&
		slices.ContainsFunc(f, func(p api.HostPort) bool {
			return p.Protocol == api.UDP && int(flow.Forward.DstPort) == p.Host
		})
}

// deleteUDPFlows deletes the conntrack entries of UDP traffic to these ports, so that the new rules apply. Otherwise a
// client that keeps sending would reach the previous target forever. TCP connections end by themselves.
func deleteUDPFlows(ports []api.HostPort) error {
	udp := udpFlows(slices.DeleteFunc(slices.Clone(ports), func(p api.HostPort) bool { return p.Protocol != api.UDP }))
	if len(udp) == 0 {
		return nil
	}
	if err := deleteFlows(udp); err != nil {
		return fmt.Errorf("delete the conntrack entries of UDP host ports: %w", err)
	}
	return nil
}

// portRules returns the rules for published ports: a map, and the chains that use it. Without published ports, it
// returns "".
func (n *Network) portRules() string {
	var elements []string
	filter := ""
	for _, id := range slices.Sorted(maps.Keys(n.ports)) {
		filter += n.ports[id].filter()
		for _, p := range n.ports[id].Ports {
			elements = append(elements, fmt.Sprintf("%s . %d : %s . %d", p.Protocol, p.Host, n.ports[id].Addr, p.Port))
		}
	}
	if len(elements) == 0 {
		return ""
	}
	return fmt.Sprintf(`	map ports {
		type inet_proto . inet_service : ipv4_addr . inet_service
		elements = { %s }
	}
	chain prerouting {
		type nat hook prerouting priority dstnat; policy accept;
%[2]s		fib daddr type local dnat ip to meta l4proto . th dport map @ports
	}
	chain output {
		type nat hook output priority -100; policy accept;
%[2]s		fib daddr type local dnat ip to meta l4proto . th dport map @ports
	}
`, strings.Join(elements, ", "), filter)
}
