package hostprobe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"
	"github.com/miekg/dns"
	"github.com/vishvananda/netlink"

	"slipway/agent/network"
	"slipway/api"
	"slipway/internal/userns"
)

// controlMax is how long the node waits for a target that the container has not reached. It is shorter than the
// container's wait, so that a slow target is not taken for a blocked one.
const controlMax = 750 * time.Millisecond

// Network is the node's network, and what the probe tries to reach in it.
type Network struct {
	*network.Network
	// Domain is a name that the DNS server answers by itself, so that no query leaves the node.
	Domain string
	// RouterPort is where processes reach the router at the gateway, and RouterAddr where the node does. Without a port,
	// the step is left out.
	RouterPort uint16
	RouterAddr netip.Addr
	// Outside are addresses beyond the node, from Targets.
	Outside []netip.AddrPort
	// Admit lets some addresses call each other although apps are closed, until its next call. It may be nil.
	Admit func(context.Context, ...netip.Addr) error
}

// Endpoints returns the IDs under which the probe and its peer join a network. They contain the bridge's name, because
// links are named after these IDs, and an agent and "slipwayd check" may probe the same machine at once.
func Endpoints(n *network.Network) (own, peer api.ProcessID) {
	own = ID + "-" + api.ProcessID(n.Bridge())
	return own, own + "-peer"
}

// link is the network of one run.
type link struct {
	netNS    string
	listener *net.TCPListener // of the other process
}

// addr returns where the other process listens.
func (l link) addr() netip.AddrPort { return l.listener.Addr().(*net.TCPAddr).AddrPort() }

// open creates the networks of the container and of the process that it calls.
func (n *Network) open(ctx context.Context, users userns.Range) (link, error) {
	ownID, peerID := Endpoints(n.Network)
	own, err := n.AddFor(ctx, ownID, api.ServiceKey{}, users, network.HostPorts{})
	if err != nil {
		return link{}, err
	}
	peer, err := n.Add(ctx, peerID)
	if err != nil {
		return link{}, err
	}
	if err := errors.Join(routeByGateway(own, peer.Addr), routeByGateway(peer, own.Addr)); err != nil {
		return link{}, err
	}
	if n.Admit != nil {
		if err := n.Admit(ctx, own.Addr, peer.Addr); err != nil {
			return link{}, err
		}
	}
	l := link{netNS: own.NetNS}
	err = ns.WithNetNSPath(peer.NetNS, func(ns.NetNS) (err error) {
		l.listener, err = net.ListenTCP("tcp4", &net.TCPAddr{IP: peer.Addr.AsSlice(), Port: 8000})
		return err
	})
	return l, err
}

// routeByGateway makes the packets to a neighbour pass the forward chains of the machine, as those to other nodes do.
func routeByGateway(from network.Endpoint, to netip.Addr) error {
	return ns.WithNetNSPath(from.NetNS, func(ns.NetNS) error {
		only := &net.IPNet{IP: to.AsSlice(), Mask: net.CIDRMask(32, 32)}
		if err := netlink.RouteReplace(&netlink.Route{Dst: only, Gw: from.Gateway.AsSlice()}); err != nil {
			return fmt.Errorf("route to %s: %w", to, err)
		}
		return nil
	})
}

func (n *Network) remove(ctx context.Context) error {
	if n.Admit != nil { // first, because an app may get one of the addresses next
		if err := n.Admit(ctx); err != nil {
			return err
		}
	}
	own, peer := Endpoints(n.Network)
	return errors.Join(n.Remove(ctx, own), n.Remove(ctx, peer))
}

func (n *Network) tests(l link) []test {
	connect := func(step Step, to netip.AddrPort) test {
		to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
		return test{Result{Step: step, Target: to}, "connect " + to.String()}
	}
	names := netip.AddrPortFrom(n.Gateway(), 53)
	all := []test{
		{Result{Step: DNS, Target: names}, fmt.Sprintf("resolve %s %s", names, n.Domain)},
		connect(Peer, l.addr()),
	}
	if n.RouterPort != 0 {
		all = append(all, connect(Router, netip.AddrPortFrom(n.Gateway(), n.RouterPort)))
	}
	for _, target := range n.Outside {
		all = append(all, connect(Outside, target))
	}
	return all
}

// inboundMax is how long the node waits for a process. The kernel repeats a lost packet twice in that time.
const inboundMax = 4 * time.Second

// tryInbound connects from the node to a process.
func tryInbound(ctx context.Context, process netip.AddrPort) Result {
	conn, err := (&net.Dialer{Timeout: inboundMax}).DialContext(ctx, "tcp4", process.String())
	if err == nil {
		conn.Close()
	}
	return Result{Step: Inbound, Target: process, Err: err}
}

// withoutUnreachable leaves out the failures that the node has too. They say nothing about its containers.
func (n *Network) withoutUnreachable(ctx context.Context, all Results) Results {
	return slices.DeleteFunc(all, func(r Result) bool { return r.Err != nil && !n.nodeReaches(ctx, r) })
}

func (n *Network) nodeReaches(ctx context.Context, r Result) bool {
	ctx, cancel := context.WithTimeout(ctx, controlMax)
	defer cancel()
	switch r.Step {
	case DNS:
		question := new(dns.Msg).SetQuestion(dns.Fqdn(n.Domain), dns.TypeA)
		_, err := dns.ExchangeContext(ctx, question, r.Target.String())
		return err == nil
	case Router:
		if n.RouterAddr.IsValid() && !n.RouterAddr.IsUnspecified() {
			return connects(ctx, netip.AddrPortFrom(n.RouterAddr, n.RouterPort))
		}
		return connects(ctx, r.Target)
	case Outside:
		return connects(ctx, r.Target)
	}
	return true
}

func connects(ctx context.Context, to netip.AddrPort) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp4", to.String())
	if err == nil {
		conn.Close()
	}
	return err == nil
}
