package agent

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"slipway/agent/router/peers"
	"slipway/api"
	"slipway/api/pb"
)

// verdictFor is how long the router's last verdict holds while the router does not answer, for example in a restart.
const verdictFor = 5 * time.Second

// reach tells the router who the other machines are, and follows what the router finds out about them.
type reach struct {
	ask    func(ctx context.Context, after uint64, newest *uint64) (peers.Verdict, error)
	newest func() *uint64         // see Agent.sessionTable
	tell   func(peers.Rack) error // leaves the rack where the router reads it
	links  func() *api.WireGuard
	log    *slog.Logger

	subnet    netip.Prefix
	nodes     chan []*pb.Peer     // newest list of nodes; capacity 1
	servers   chan *pb.Servers    // newest list of servers; capacity 1
	unreached chan []netip.Prefix // newest subnets that DNS should avoid; capacity 1
	verdict   atomic.Pointer[peers.Verdict]
	heard     time.Time // when the router last answered
}

// openReach gives the router the peers that the node has stored, so that it knows them from its start.
func (n *Node) openReach(o Options) error {
	n.reach = &reach{ask: o.RouterPeers, tell: n.network.TellRouter, links: n.network.WireGuard, log: o.Log,
		newest: func() *uint64 { return n.agent.sessionTable.Load() }, subnet: n.network.Subnet(),
		nodes: make(chan []*pb.Peer, 1), servers: make(chan *pb.Servers, 1), unreached: make(chan []netip.Prefix, 1)}
	n.reach.verdict.Store(&peers.Verdict{})
	stored := []*pb.Peer{{Addr: o.Addr, Subnet: n.network.Subnet().String()}}
	for _, p := range n.network.Peers() {
		stored = append(stored, &pb.Peer{Node: p.Node, Addr: p.Addr.String(), Subnet: p.Subnet.String()})
	}
	n.reach.setNodes(stored)
	return n.reach.tell(rackOf(n.reach.subnet, stored, nil, n.reach.links()))
}

func (r *reach) setNodes(nodes []*pb.Peer) { keepNewest(r.nodes, nodes) }

// takeServers returns a function that takes the list of servers, and passes it on to next, which may be nil.
func (r *reach) takeServers(next func(*pb.Servers)) func(*pb.Servers) {
	return func(servers *pb.Servers) {
		keepNewest(r.servers, servers)
		if next != nil {
			next(servers)
		}
	}
}

func (r *reach) reaches(id api.NodeID) bool { return slices.Contains(r.verdict.Load().Reaches, id) }
func (r *reach) outdated() bool             { return r.verdict.Load().Outdated }

// rackOf returns what the router of the node with a subnet must know about the machines.
func rackOf(own netip.Prefix, nodes []*pb.Peer, servers *pb.Servers, tunnel *api.WireGuard) peers.Rack {
	rack := peers.Rack{Subnet: own}
	onlyServers := map[netip.Addr]bool{}
	for _, s := range servers.GetServer() {
		host, _, _ := net.SplitHostPort(s.Addr)
		if addr, err := netip.ParseAddr(host); err == nil { // a name could be that of a node
			onlyServers[addr] = true
		}
	}
	for _, p := range nodes {
		addr, _ := netip.ParseAddr(p.Addr) // setPeers reports what is invalid
		delete(onlyServers, addr)
		if subnet, err := netip.ParsePrefix(p.Subnet); err == nil && subnet != own {
			id := api.NodeID(p.Node)
			rack.Peers = append(rack.Peers, peers.Peer{Node: id, Addr: addr, Subnet: subnet, Silent: p.Silent,
				Relayed: tunnel != nil && tunnel.Links[id].Via != ""})
		}
	}
	rack.Servers = len(onlyServers)
	return rack
}

// run works until ctx ends. Each change begins a new call to the router, which makes it look at the rack at once.
func (r *reach) run(ctx context.Context) {
	nodes := <-r.nodes
	var servers *pb.Servers
	for ctx.Err() == nil {
		rack := rackOf(r.subnet, nodes, servers, r.links())
		if err := r.tell(rack); err != nil {
			r.log.Error("router not told of the other nodes", "err", err)
		}
		following, stop := context.WithCancel(ctx)
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			r.follow(following, len(rack.Peers) > 0)
		}()
		select {
		case <-ctx.Done():
		case nodes = <-r.nodes:
		case servers = <-r.servers:
		}
		stop()
		<-stopped
	}
}

// follow takes the router's verdicts until ctx ends. The calls also show the router that its agent works.
func (r *reach) follow(ctx context.Context, hasPeers bool) {
	if !hasPeers || r.ask == nil {
		r.take(peers.Verdict{})
		return
	}
	for {
		verdict, err := r.ask(ctx, r.verdict.Load().Revision, r.newest())
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			r.heard = time.Now()
			r.take(verdict)
			continue
		case time.Since(r.heard) > verdictFor:
			r.take(peers.Verdict{})
		}
		select {
		case <-ctx.Done():
		case <-time.After(routerRetry):
		}
	}
}

func (r *reach) take(v peers.Verdict) {
	if before := r.verdict.Swap(&v); !slices.Equal(before.Unreached, v.Unreached) {
		keepNewest(r.unreached, v.Unreached)
	}
}

// avoidInNames keeps the processes of unreached nodes out of DNS answers, until ctx ends.
func (n *Node) avoidInNames(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case subnets := <-n.reach.unreached:
			n.locals.avoid(subnets)
		}
	}
}

// reachable returns the names without the addresses in some subnets, which have one size. A name keeps its addresses if
// it has no others.
func reachable(names map[string][]netip.AddrPort, avoided []netip.Prefix) map[string][]netip.AddrPort {
	if len(avoided) == 0 {
		return names
	}
	set := make(map[netip.Prefix]bool, len(avoided))
	for _, subnet := range avoided {
		set[subnet] = true
	}
	unreached := func(e netip.AddrPort) bool { return set[netip.PrefixFrom(e.Addr(), avoided[0].Bits()).Masked()] }
	out := maps.Clone(names)
	for name, endpoints := range names {
		if !slices.ContainsFunc(endpoints, unreached) {
			continue
		}
		if left := slices.DeleteFunc(slices.Clone(endpoints), unreached); len(left) > 0 {
			out[name] = left
		}
	}
	return out
}
