package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"slipway/agent/firewall"
	"slipway/agent/network"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/durable"
)

// subnetFile, in the node's directory, stores the part of the rack's network that the servers gave the node.
const subnetFile = "subnet.json"

// peersRetry is the back-off after the network between nodes could not be set up.
const peersRetry = time.Second

// subnet is a node's part of the rack's network. Both fields are "" where nodes choose their own subnets.
type subnet struct {
	Subnet  string `json:"subnet"`
	Network string `json:"network"`
}

// openNetwork opens the node's network, or creates it. A new node asks the servers for its subnet and waits until one
// answers.
func openNetwork(ctx context.Context, o Options, machine api.Node, domain string) (*network.Network, error) {
	own, err := loadSubnet(o.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		if why := firewall.LoadBridgeFilter(ctx); why != nil { // the rack refuses such a node before it has a record of it
			machine.Attributes[api.AttributeNoIsolation] = why.Error()
		}
		own, err = askSubnet(ctx, o, machine)
	}
	if err != nil {
		return nil, err
	}
	conf := network.Config{Name: o.Dir, Dir: o.Run, Domain: domain, Rack: o.Cluster, Direct: o.Direct, Log: o.Log}
	conf.StateDir = o.Dir
	conf.Router, conf.WireGuard = o.Router, o.WireGuard
	conf.WireGuard.KeyFile = filepath.Join(o.Dir, "wireguard.key")
	if conf.LinkLocal, err = network.ParseLinkLocal(o.LinkLocal); err != nil {
		return nil, err
	}
	if own.Network != "" {
		if conf.Subnet, err = netip.ParsePrefix(own.Subnet); err == nil {
			conf.Cluster, err = netip.ParsePrefix(own.Network)
		}
		if err != nil {
			return nil, fmt.Errorf("the servers gave this node an invalid subnet: %w", err)
		}
		if conf.Underlay, err = netip.ParseAddr(o.Addr); err != nil {
			return nil, api.Errorf(api.CodeInvalid, "the address of the node, %q, is not an IP address: use --node-addr IP", o.Addr)
		}
	}
	return network.New(ctx, conf)
}

func loadSubnet(dir string) (s subnet, err error) {
	b, err := os.ReadFile(filepath.Join(dir, subnetFile))
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		return s, fmt.Errorf("read the node's subnet: %w", err)
	}
	return s, nil
}

// askSubnet registers the node to get its subnet, and stores that.
func askSubnet(ctx context.Context, o Options, machine api.Node) (subnet, error) {
	for wait := 50 * time.Millisecond; ; wait = min(2*wait, redialMax) {
		reply, err := pb.NewAgentsClient(o.Server).Register(ctx, &pb.RegisterRequest{Node: pb.Marshal(machine)})
		if err == nil {
			s := subnet{reply.Subnet, reply.Network}
			doc, err := json.Marshal(s)
			if err == nil {
				err = os.MkdirAll(o.Dir, 0o711)
			}
			if err == nil {
				err = durable.WriteFile(filepath.Join(o.Dir, subnetFile), doc)
			}
			if err != nil {
				return s, fmt.Errorf("keep the node's subnet: %w", err)
			}
			return s, nil
		}
		err = pb.FromError(err)
		switch code := api.CodeOf(err); {
		case ctx.Err() != nil, code == api.CodeDenied, code == api.CodeInvalid, code == api.CodeExhausted:
			return subnet{}, fmt.Errorf("register this node: %w", err)
		}
		o.Log.Warn("node not registered", "err", err, "retry_in", wait.String())
		select {
		case <-ctx.Done():
			return subnet{}, context.Cause(ctx)
		case <-time.After(wait):
		}
	}
}

// setPeers makes the processes of other nodes reachable.
func (n *Node) setPeers(ctx context.Context, peers []*pb.Peer) error {
	var list []network.Peer
	for _, p := range peers {
		addr, err := netip.ParseAddr(p.Addr)
		if err != nil {
			n.agent.log.Error("node has an invalid address", "node", p.Node, "addr", p.Addr)
			continue
		}
		subnet, err := netip.ParsePrefix(p.Subnet)
		if err != nil {
			n.agent.log.Error("node has an invalid subnet", "node", p.Node, "subnet", p.Subnet)
			continue
		}
		list = append(list, network.Peer{Node: p.Node, Addr: addr, Subnet: subnet})
	}
	n.network.SetEncryption(n.encryption(peers))
	return n.network.SetPeers(ctx, list)
}

// encryption returns what the list of all nodes says about the encrypted network.
func (n *Node) encryption(peers []*pb.Peer) network.Encryption {
	if len(peers) == 0 || peers[0].Encryption == "" {
		return network.Encryption{}
	}
	e := network.Encryption{Phase: api.EncryptionPhase(peers[0].Encryption), Self: n.agent.id,
		Nodes: map[api.NodeID]network.Member{}}
	for _, p := range peers {
		report, err := pb.Unmarshal[api.WireGuard](p.Wireguard)
		if err != nil && len(p.Wireguard) > 0 {
			n.agent.log.Error("node has an invalid report of WireGuard", "node", p.Node, "err", err)
		}
		e.Nodes[api.NodeID(p.Node)] = network.Member{WireGuard: report, Down: p.Down, Silent: p.Silent}
	}
	return e
}

// reportNetwork sends a heartbeat for each new report of the network, until ctx ends.
func (n *Node) reportNetwork(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.network.Changed():
			keepNewest(n.agent.moved, struct{}{})
			keepNewest(n.agent.pathsChanged, struct{}{})
		}
	}
}

// takePeers passes the servers' list of nodes on to all that need it.
func (a *Agent) takePeers(peers []*pb.Peer) {
	keepNewest(a.peers, peers)
	keepNewest(a.silent, witnessed(a.id, peers))
	if a.cfg.Nodes != nil {
		a.cfg.Nodes(peers)
	}
}

// connect sets up the network to the other nodes that the servers name. Without servers it stays as it is.
func (a *Agent) connect(ctx context.Context) {
	var peers []*pb.Peer
	retry := time.NewTimer(0)
	retry.Stop()
	defer retry.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case peers = <-a.peers:
		case <-retry.C:
		}
		if err := a.cfg.Peers(ctx, peers); err != nil {
			a.log.Error("other nodes not connected", "err", err)
			if api.CodeOf(err) != api.CodeInvalid { // a retry cannot fix invalid peers
				retry.Reset(peersRetry)
			}
		}
	}
}
