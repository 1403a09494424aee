package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/vishvananda/netlink"

	"slipway/api"
)

// Peer is another node of the rack.
type Peer struct {
	Node   string       `json:"node"`   // for messages
	Addr   netip.Addr   `json:"addr"`   // of its host
	Subnet netip.Prefix `json:"subnet"` // of its processes
}

// SetPeers sets the nodes that this node can reach, and stores them for the next start. The list may include the node
// itself. It changes only what differs from the state of the kernel, so it may be called at any time. Invalid peers
// are left out and named in the error (CodeInvalid); all others still become reachable. Errors that a retry may solve
// are CodeUnavailable.
func (n *Network) SetPeers(ctx context.Context, peers []Peer) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.cfg.Cluster.IsValid() {
		if len(peers) == 0 {
			return nil
		}
		return api.Errorf(api.CodeInvalid,
			"this node has no network of the rack to reach %d peers by; start the agent with one", len(peers))
	}
	good, refused := n.validPeers(peers)
	err := errors.Join(n.saveEncryption(), n.savePeers(good), n.reconcile(ctx))
	n.saveMembership()
	if err != nil {
		err = api.Errorf(api.CodeUnavailable, "other nodes not reached: %w", err)
	}
	return errors.Join(err, refused)
}

// validPeers returns the valid peers, sorted by subnet, without the node itself.
func (n *Network) validPeers(peers []Peer) (good []Peer, refused error) {
	for _, p := range peers {
		p.Subnet = p.Subnet.Masked()
		if p.Addr == n.cfg.Underlay || p.Subnet == n.cfg.Subnet && !p.Addr.IsValid() {
			continue
		}
		why, next := "", "remove it from the rack and join it again"
		same := slices.IndexFunc(good, func(o Peer) bool { return o.Subnet.Overlaps(p.Subnet) || o.Addr == p.Addr })
		switch {
		case !p.Addr.Is4():
			why = "has no IPv4 address"
		case n.cfg.Cluster.Contains(p.Addr):
			why = fmt.Sprintf("has its address inside the rack's network %s", n.cfg.Cluster)
		case !p.Subnet.IsValid() || !inside(p.Subnet, n.cfg.Cluster):
			why = fmt.Sprintf("has a subnet outside the rack's network %s", n.cfg.Cluster)
		case p.Subnet.Overlaps(n.cfg.Subnet):
			why = fmt.Sprintf("has a subnet that overlaps this node's %s", n.cfg.Subnet)
		case same >= 0:
			why = fmt.Sprintf("has something in common with node %s at %s with subnet %s", good[same].Node,
				good[same].Addr, good[same].Subnet)
			next = "if one of them is down for good, remove that one: slipway nodes remove"
		}
		if why != "" {
			refused = errors.Join(refused,
				api.Errorf(api.CodeInvalid,
					"node %s at %s with subnet %s cannot be reached: it %s; %s", p.Node, p.Addr, p.Subnet, why, next))
			continue
		}
		good = append(good, p)
	}
	slices.SortFunc(good, func(a, b Peer) int { return a.Subnet.Compare(b.Subnet) })
	return good, refused
}

// reconcile updates the rules, the overlay device and the routes. The rules come first, so that they already apply to
// packets on a new route. In a rack of one node, it removes what was there for peers.
func (n *Network) reconcile(ctx context.Context) error {
	if !n.cfg.Cluster.IsValid() {
		return errors.Join(n.resizeSingleNode(), n.dropOverlay(), removeFile(n.peersFile()), n.applyRules(ctx))
	}
	if err := n.applyRules(ctx); err != nil {
		return err
	}
	return n.reroute()
}

// reroute updates the tunnel, the overlay device, if a peer needs it, and the routes.
func (n *Network) reroute() (err error) {
	defer func() { n.reportTunnel(err) }()
	underlay, err := n.underlayMTU()
	if err != nil {
		return err
	}
	n.mtu = n.processMTU(underlay)
	if err := n.resize(); err != nil {
		return err
	}
	n.updateTunnel()
	shared, direct := n.pathsToPeers()
	overlay, err := n.updateOverlay(len(direct) < len(n.peers))
	if err != nil {
		return err
	}
	if err := n.ensureRule(true); err != nil {
		return err
	}
	if err := n.applyForwarding(overlay, n.forwarding(overlay, shared, direct)); err != nil {
		return unreachableError{err}
	}
	if !n.needsTunnel() {
		return n.dropTunnel()
	}
	return nil
}

// unreachableError means that some peers cannot be reached, but everything else is set up.
type unreachableError struct{ error }

// updateOverlay creates the overlay device and returns its index, or 0 if there is none. If this node needs none, peers
// may still use it to reach this node; an error is then only logged.
func (n *Network) updateOverlay(needed bool) (index int, err error) {
	if n.tunnel.Phase == api.EncryptionOn || !needed && (len(n.peers) == 0 || n.cfg.Direct == DirectAlways) {
		return 0, n.dropDevice()
	}
	index, err = n.ensureOverlay()
	if err != nil && !needed {
		n.cfg.Log.Debug("no overlay, and none needed", "err", err)
		return 0, nil
	}
	return index, err
}

// onLink returns the link that this node shares with an address. ok is false if packets to it go through a router, or
// if the rack always uses the overlay.
func (n *Network) onLink(a netip.Addr) (index int, ok bool) {
	if n.cfg.Direct == DirectNever {
		return 0, false
	}
	routes, err := netlink.RouteGet(a.AsSlice())
	if err != nil || len(routes) != 1 || routes[0].Gw != nil {
		return 0, false // without a route, the overlay does not work either
	}
	link, err := netlink.LinkByIndex(routes[0].LinkIndex)
	if err != nil || link.Attrs().EncapType != "ether" || link.Attrs().Name == n.bridge || link.Attrs().Name == n.overlay {
		return 0, false // a tunnel accepts only certain source addresses
	}
	return link.Attrs().Index, true
}

func (n *Network) peersFile() string { return filepath.Join(n.cfg.Dir, "peers.json") }

// savePeers stores peers for the next start, so that they are reachable before a server responds.
func (n *Network) savePeers(peers []Peer) error {
	if slices.Equal(peers, n.peers) {
		return nil
	}
	n.peers = peers
	doc, err := json.Marshal(peers)
	if err == nil {
		err = writeAtomic(n.peersFile(), doc)
	}
	if err != nil {
		return fmt.Errorf("keep peers: %w", err)
	}
	return nil
}

// loadPeers reads the stored peers. It leaves out what is invalid: the servers will send the list again.
func (n *Network) loadPeers() {
	if !n.cfg.Cluster.IsValid() {
		return
	}
	doc, err := os.ReadFile(n.peersFile())
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var peers []Peer
	if err == nil {
		err = json.Unmarshal(doc, &peers)
	}
	if err == nil {
		n.peers, err = n.validPeers(peers)
	}
	if err != nil {
		n.cfg.Log.Warn("not all previous peers known", "err", err)
	}
}

// forwarding is the kernel state that makes peers reachable, as it is or as it should be.
type forwarding struct {
	routes     map[route]bool
	neighbours map[neighbour]bool
	fdb        map[fdbEntry]bool
}

// route is one of our routes, with the fields that identify it. The source address of each is the gateway, for what
// the node itself sends to processes of peers.
type route struct {
	table  int
	dst    netip.Prefix
	via    netip.Addr // not set if the route rejects packets
	link   int
	onlink bool
}

// neighbour is the entry of a peer in the neighbour table of the overlay: its addresses there.
type neighbour struct {
	addr netip.Addr
	mac  string
}

// fdbEntry is the forwarding entry of a neighbour: the host that it is on.
type fdbEntry struct {
	mac  string
	host netip.Addr
}

// forwarding returns the state that makes the peers reachable: over a shared link, the overlay or the tunnel. In
// the last two cases, processes also reach the peer's host in that way. So a published port of that node sees the
// address of the process, and the node can refuse the process access to everything else. The rest of the rack's
// network is unreachable; otherwise packets to it would take the default route. A name server of the machine must take
// that route, so its address is left out.
//
// Packets that test the direct route (probePeers) use separate routes, to all peers on a shared link.
func (n *Network) forwarding(overlay int, shared, direct map[netip.Addr]int) forwarding {
	r := forwarding{routes: map[route]bool{}, neighbours: map[neighbour]bool{}, fdb: map[fdbEntry]bool{}}
	for _, rest := range around(n.cfg.Cluster, nameServers(n.cfg.resolvConfs)) {
		r.routes[route{table: tableMain, dst: rest}] = true
	}
	r.routes[route{table: n.routing, dst: n.cfg.Cluster}] = true
	by := func(link int, p Peer) (gateway netip.Addr) {
		gateway = p.Subnet.Addr().Next()
		r.routes[route{table: tableMain, dst: p.Subnet, via: gateway, link: link, onlink: true}] = true
		r.routes[route{table: n.routing, dst: netip.PrefixFrom(p.Addr, 32), via: gateway, link: link, onlink: true}] = true
		return gateway
	}
	for _, p := range n.peers {
		if n.tunnel.carries(p) {
			if n.tunnel.index != 0 {
				by(n.tunnel.index, p)
			}
			continue
		}
		if link, ok := shared[p.Addr]; ok {
			r.routes[route{table: n.routing, dst: p.Subnet, via: p.Addr, link: link}] = true
		}
		if link, ok := direct[p.Addr]; ok {
			r.routes[route{table: tableMain, dst: p.Subnet, via: p.Addr, link: link}] = true
			continue
		}
		gateway, mac := by(overlay, p), string(overlayMAC(p.Subnet))
		r.neighbours[neighbour{gateway, mac}] = true
		r.fdb[fdbEntry{mac, p.Addr}] = true
	}
	return r
}
