package agent

import (
	"context"
	"errors"
	"net/netip"

	"slipway/agent/containers"
	"slipway/agent/network"
	"slipway/api"
	"slipway/internal/writebehind"
	"slipway/runtime"
)

// processNetworks gives each process a network namespace on the node's bridge.
type processNetworks struct {
	net   *network.Network
	names *localNames
	node  *Node
}

var _ containers.Networks = processNetworks{}

// Add returns the network of a process and its address. It creates the network if necessary.
func (l processNetworks) Add(ctx context.Context, a *api.Assignment) (runtime.Network, string, error) {
	var ports network.HostPorts
	if a.Grant != nil {
		ports = network.HostPorts{Ports: a.Grant.HostPorts, Access: a.Spec.HostPortAccess}
	}
	users, err := l.node.users.RangeOf(a)
	if err != nil {
		return runtime.Network{}, "", err
	}
	e, err := l.net.AddFor(ctx, a.Process, addressOwner(a), users, ports)
	if err != nil {
		return runtime.Network{}, "", err
	}
	if err := l.node.guard(ctx, a); err != nil {
		return runtime.Network{}, "", err
	}
	if err := l.names.add(a, e.Addr); err != nil {
		return runtime.Network{}, "", err
	}
	e.Hostname = containers.Hostname(a)
	return runtime.Network{
		NetNS: e.NetNS, Hostname: e.Hostname, Hosts: e.HostsFile(l.net.Addresses(a.Spec.Hosts)),
		ResolvConf: l.net.ResolvConf(string(a.App), a.Spec.DNS),
	}, e.Addr.String(), nil
}

// addressOwner returns the service that keeps the address of a process; the zero value if no route or name leads there.
func addressOwner(a *api.Assignment) api.ServiceKey {
	if a.Kind != api.KindService {
		return api.ServiceKey{}
	}
	return keyOf(a)
}

// Remove removes the network of a process.
func (l processNetworks) Remove(ctx context.Context, id api.ProcessID) error {
	if err := errors.Join(l.names.remove(id), l.net.Remove(ctx, id)); err != nil {
		return err
	}
	return l.node.firewall.Remove(ctx, id)
}

// setNames takes the names of the rack.
func (n *Node) setNames(names map[string][]netip.AddrPort) {
	n.locals.setRack(names)
	n.firewall.SetNames(names)
	n.resetConnections(names) // when the clients can find the new address
}

// answerNames sets the names that DNS answers, in this agent and in the secondary.
func (n *Node) answerNames(names map[string][]netip.AddrPort) {
	n.names.Set(names)
	if n.dnsFailover != nil {
		n.dnsFailover.Set(names)
	}
}

// resolve passes the addresses of services to DNS: first the stored ones, so that names resolve without servers, then
// each update from the servers.
func (a *Agent) resolve(ctx context.Context) {
	var disk writebehind.Queue
	defer disk.Finish()
	stored, err := a.store.names()
	if err != nil {
		a.log.Error("names not read", "err", err)
	} else if stored != nil {
		a.cfg.Names(stored)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case names := <-a.names:
			a.cfg.Names(names)
			a.saveLater(&disk, "names", func() error { return a.store.saveNames(names) })
		}
	}
}
