package dispatch

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// sharedDocs keeps what agents receive: the current state, and the documents that are the same for every node. Its
// cost depends on what changes, not on the size of the state. A rack with many nodes gets fewer updates, because each
// one costs as many messages as there are nodes.
type sharedDocs struct {
	servers func() *pb.Servers
	sticky  func() [][]byte
	// openText opens sealed texts. If it is nil, there are none.
	openText api.TextFunc
	// allDrains returns the message with the drains. If it is nil, there are none.
	allDrains func(*state.View) *pb.ServerMessage

	mu          sync.Mutex
	view        *state.View
	viewChanged chan struct{} // closed by setView; nil unless a session waits for it
	names       names
	aliases     map[api.AppName][]string // the keys that each app has among the names
	claims      map[string]bool          // the keys of nameClaims
	peers       peers
	addresses   addresses
	isolation   *isolationDoc
	routes      *pb.ServerMessage // the whole table, at version
	version     uint64
	serversText string // the servers, as text
	list        *pb.ServerMessage
	drainsText  string // the drains, as text
	ofReleases  string // the releases that have drains or say how long lines are kept, as text
	drains      *pb.ServerMessage
	changes     map[changesKey]*pb.ServerMessage // shared by agents that have the same

	// What may have changed since the documents were written.
	stale state.Changes
}

// changesKey identifies a message: what changed in a document since a change number.
type changesKey struct {
	document string
	since    uint64
	whole    bool // the whole document instead
}

// setView takes a newer state. It does not update the documents.
func (d *sharedDocs) setView(v *state.View, ch state.Changes) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.view = v
	d.stale.Merge(state.Changes{All: ch.All, Apps: ch.Apps, Nodes: ch.Nodes, Endpoints: ch.Endpoints,
		Addresses: ch.Addresses})
	d.isolation.follow(v, ch)
	if d.viewChanged != nil {
		close(d.viewChanged)
		d.viewChanged = nil
	}
}

// awaitView waits until setView has been given a state that a session may send.
func (d *sharedDocs) awaitView(ctx context.Context, a Attachment) error {
	for {
		d.mu.Lock()
		if a.MaySend(d.view) {
			d.mu.Unlock()
			return nil
		}
		if d.viewChanged == nil {
			d.viewChanged = make(chan struct{})
		}
		changed := d.viewChanged
		d.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// write updates the documents. It reports whether any of them changed, and how many endpoints and peers did.
func (d *sharedDocs) write() (moved bool, named, peers int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	v, stale := d.view, d.stale
	d.stale = state.Changes{}
	was := [...]uint64{d.names.at, d.peers.at}
	released := stale.All || len(stale.Apps) > 0
	if stale.All {
		d.nameAll(v)
		d.listPeers(v)
	}
	for k := range stale.Endpoints {
		d.names.set(nameOf(k), endpoints(v, k))
		d.nameReaders(v, k)
		stale.MarkApp(k.App)
	}
	for app := range stale.Apps {
		d.nameAliases(v, app)
	}
	if released {
		d.nameClaims(v)
	}
	for id := range stale.Nodes {
		d.peer(v, id)
	}
	moved = was != [...]uint64{d.names.at, d.peers.at}
	if d.routes == nil || d.version != v.RoutesVersion() {
		table := routeTable(v)
		if d.openText != nil {
			openRoutes(table.Routes, d.openText)
		}
		table.StickyKeys = d.sticky()
		d.version, moved = table.Version, true
		d.routes = &pb.ServerMessage{Kind: &pb.ServerMessage_Routes{Routes: &pb.Routes{Version: table.Version,
			Table: pb.Marshal(table)}}}
	}
	servers := d.servers()
	if text := serversText(servers); d.list == nil || text != d.serversText {
		d.serversText, moved = text, true
		d.list = &pb.ServerMessage{Kind: &pb.ServerMessage_Servers{Servers: servers}}
	}
	if released {
		d.ofReleases = releasesText(v)
	}
	if text := drainsText(v) + d.ofReleases; d.allDrains != nil && (d.drains == nil || text != d.drainsText) {
		d.drains, d.drainsText, moved = d.allDrains(v), text, true
	}
	moved = d.isolation.write(v, stale) || moved
	if moved {
		d.changes = map[changesKey]*pb.ServerMessage{}
	}
	return moved, int(d.names.at - was[0]), int(d.peers.at - was[1])
}

func nameOf(k api.ServiceKey) string { return string(k.Service) + "." + string(k.App) }

// nameAll reads the addresses of all services.
func (d *sharedDocs) nameAll(v *state.View) {
	gone := maps.Clone(d.names.all)
	maps.DeleteFunc(gone, func(key string, _ []netip.AddrPort) bool { return d.claims[key] })
	for s := range v.AllServices() {
		name := nameOf(s.Key)
		delete(gone, name)
		d.names.set(name, endpoints(v, s.Key))
		delete(gone, d.nameReaders(v, s.Key))
	}
	d.aliases = nil
	for a := range v.Apps() {
		for _, key := range d.nameAliases(v, a.Name) {
			delete(gone, key)
		}
	}
	for name := range gone {
		d.names.set(name, nil)
	}
	if d.names.at == 0 {
		d.names.fill()
	}
}

// endpoints returns what a node's DNS answers for a service: the addresses of its healthy processes, with their port if
// it is known. If none is healthy, it answers those that run: some become healthy only when others have found them. A
// database that is not healthy may not be the primary, so no client must find it. One whose node is down keeps its
// name, so that it serves again as soon as the network does. Copies that stay in the route although they fail their
// check stay in the name too.
func endpoints(v *state.View, k api.ServiceKey) []netip.AddrPort {
	spared := steps.Spared(v, k)
	works := false // a copy is healthy, or only busy
	out := addressesOf(v, k, func(p *api.Process) string {
		if spared[p.ID] {
			works = works || steps.Busy(v, p)
			return p.Observed.Addr
		}
		works = works || state.Endpoint(p) != ""
		return state.Endpoint(p)
	})
	if works && len(out) > 0 {
		return out
	}
	return addressesOf(v, k, func(p *api.Process) string {
		mayServe := p.Stranded() && p.Observed.Health == api.HealthHealthy && !p.Held
		if spec, ok := v.Spec(p.Release, p.Service); !ok || spec.Resource != "" && !mayServe {
			return ""
		}
		return state.Fallback(p)
	})
}

func addressesOf(v *state.View, k api.ServiceKey, address func(*api.Process) string) (out []netip.AddrPort) {
	for p := range v.LiveOf(k) {
		addr, err := netip.ParseAddr(address(p))
		if err != nil || !addr.Is4() { // no address yet, or not IPv4 like the rack's network
			continue
		}
		port := uint16(0)
		if spec, ok := v.Spec(p.Release, p.Service); ok {
			port = uint16(spec.Port.Number)
		}
		out = append(out, netip.AddrPortFrom(addr, port))
	}
	slices.SortFunc(out, netip.AddrPort.Compare)
	return slices.Compact(out)
}

// peer updates the record of a node in the list of peers. Only a node with a subnet of the rack's network is a peer. A
// machine that has joined again with an empty disk has two nodes with one address, which agents refuse. Then the one
// that is down is none.
func (d *sharedDocs) peer(v *state.View, id api.NodeID) {
	n, ok := v.Node(id)
	if !ok || n.Subnet == "" {
		n = &api.Node{ID: id}
	}
	for _, id := range append(d.addresses.set(id, n.Addr, n.Status == api.NodeReady), id) {
		one, ok := v.Node(id)
		if !ok || one.Subnet == "" || d.addresses.replaced(id) {
			d.peers.drop(string(id))
		} else if now := peerOf(one, v.Rack().Encryption); !samePeer(d.peers.all[string(id)], now) {
			d.peers.put(string(id), now)
		}
	}
}

// listPeers reads all nodes.
func (d *sharedDocs) listPeers(v *state.View) {
	for id := range maps.Clone(d.peers.all) {
		d.peer(v, api.NodeID(id))
	}
	for n := range v.Nodes() {
		d.peer(v, n.ID)
	}
	if d.peers.at == 0 {
		d.peers.fill()
	}
}

// message returns the message for agents whose copy of a document is at a change number. Each message is made once. It
// has only the changes if they are still known, and otherwise the whole document.
func (d *sharedDocs) message(
	at changesKey, changes func() (*pb.ServerMessage, bool), whole func() *pb.ServerMessage,
) *pb.ServerMessage {
	if m := d.changes[at]; m != nil {
		return m
	}
	m, known := changes()
	if !known {
		all := changesKey{document: at.document, whole: true}
		if m = d.changes[all]; m == nil {
			m = whole()
			d.changes[all] = m
		}
	}
	d.changes[at] = m
	return m
}

func (d *sharedDocs) namesSince(since uint64) *pb.ServerMessage {
	wrap := func(n *pb.Names) *pb.ServerMessage {
		return &pb.ServerMessage{Kind: &pb.ServerMessage_Names{Names: n}}
	}
	return d.message(changesKey{document: "names", since: since}, func() (*pb.ServerMessage, bool) {
		n, known := d.names.changes(since)
		return wrap(n), known
	}, func() *pb.ServerMessage { return wrap(d.names.whole()) })
}

func (d *sharedDocs) peersSince(since uint64) *pb.ServerMessage {
	wrap := func(p *pb.Peers) *pb.ServerMessage {
		return &pb.ServerMessage{Kind: &pb.ServerMessage_Peers{Peers: p}}
	}
	return d.message(changesKey{document: "peers", since: since}, func() (*pb.ServerMessage, bool) {
		p, known := d.peers.changes(since)
		return wrap(p), known
	}, func() *pb.ServerMessage { return wrap(d.peers.whole()) })
}

// serversText returns the servers as text, to compare them.
func serversText(servers *pb.Servers) string {
	var b strings.Builder
	for _, s := range servers.GetServer() {
		b.WriteString(s.Addr + " " + s.Registry + "\n")
	}
	return b.String()
}

// urgent reports whether anything but the peers may have changed since the documents were written.
func (d *sharedDocs) urgent() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stale.All || len(d.stale.Endpoints) > 0 || d.version != d.view.RoutesVersion() ||
		d.isolation.urgent(d.stale)
}
