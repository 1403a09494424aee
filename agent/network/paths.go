package network

import (
	"cmp"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"slipway/api"
)

// A node tests a few peers in each round, one after the other, so its cost does not grow with the rack. Up to 36 peers
// are all tested in 45 seconds. In a larger rack, a node whose own port is closed still notices that in one round.
const (
	pathsFirst    = time.Second
	pathsEvery    = 5 * time.Second
	pathsPerRound = 4
	// suspectsMax limits the peers without an answer that are tested in each round, and so the report.
	suspectsMax = 16
	// brokenAfter is longer than a new peer takes to get its routes, and than the fall back to the overlay.
	brokenAfter = 15 * time.Second
)

// pathResult is what a round has found for a peer. Full and small say which packets were answered.
type pathResult struct {
	Peer
	port        uint16
	size        int
	full, small bool
}

// suspect is a peer that has not answered a packet of full size since a time.
type suspect struct {
	api.BrokenPath
	since time.Time
}

// pathWatch decides whom to test, and what the results mean.
type pathWatch struct {
	turn     int
	suspects map[string]suspect
	// report is nil until each peer of the first round has answered, or counts as broken.
	report *api.Paths
	began  time.Time
}

// next returns the peers of the next round, and forgets those that have left. self is the place of the node among them:
// it begins there, so that the nodes do not all test the same peers.
func (w *pathWatch) next(peers []Peer, self int) (round []Peer) {
	suspects := map[string]suspect{}
	for i, p := range peers {
		s, suspected := w.suspects[p.Node]
		if suspected {
			suspects[p.Node] = s
		}
		if due := (i+2*len(peers)-self-w.turn%len(peers))%len(peers) < pathsPerRound; due || suspected {
			round = append(round, p)
		}
	}
	w.suspects = suspects
	w.turn += pathsPerRound
	return round
}

// take takes the results of a round.
func (w *pathWatch) take(results []pathResult, now time.Time) {
	if w.began.IsZero() {
		w.began = now
	}
	for _, r := range results {
		s, suspected := w.suspects[r.Node]
		if r.full {
			delete(w.suspects, r.Node)
			continue
		}
		if !suspected {
			s.since = now
		}
		s.BrokenPath = api.BrokenPath{To: api.NodeID(r.Node), Port: r.port}
		if r.small {
			s.Size = r.size
		}
		if suspected || w.makeRoom(now) {
			w.suspects[r.Node] = s
		}
	}
	var report api.Paths
	for _, name := range slices.Sorted(maps.Keys(w.suspects)) {
		if s := w.suspects[name]; now.Sub(s.since) >= brokenAfter {
			report.Broken = append(report.Broken, s.BrokenPath)
		}
	}
	if w.report != nil || len(w.suspects) == 0 || now.Sub(w.began) >= brokenAfter {
		w.report = &report
	}
}

// makeRoom reports whether there is room for another suspect. Nodes that have been off for long give theirs up.
func (w *pathWatch) makeRoom(now time.Time) bool {
	if len(w.suspects) < suspectsMax {
		return true
	}
	oldest := slices.MinFunc(slices.Collect(maps.Values(w.suspects)), func(a, b suspect) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.To, b.To))
	})
	if now.Sub(oldest.since) < 10*time.Minute {
		return false
	}
	delete(w.suspects, string(oldest.To))
	return true
}

// Paths returns what the node knows of the ways to its peers; nil if that is nothing yet.
func (n *Network) Paths() *api.Paths { return n.pathReport.Load() }

// Unreached returns the subnets of the peers that small packets reach, but large ones do not. The router finds the
// peers that nothing reaches, and sooner.
func (n *Network) Unreached() (subnets []netip.Prefix) {
	paths := n.Paths()
	if paths == nil {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.peers {
		if slices.ContainsFunc(paths.Broken, func(b api.BrokenPath) bool { return string(b.To) == p.Node && b.Size > 0 }) {
			subnets = append(subnets, p.Subnet)
		}
	}
	return subnets
}

// testPaths sends some peers a packet of full size on the route that processes use, and a small one if that is lost.
func (n *Network) testPaths(now time.Time) error {
	n.mu.Lock()
	peers, mtu := n.peers, n.mtu
	n.mu.Unlock()
	if len(peers) == 0 {
		n.pathWatch = pathWatch{}
		if n.Paths() != nil {
			n.reportPaths(&api.Paths{})
		}
		return nil
	}
	self, _ := slices.BinarySearchFunc(peers, n.cfg, func(p Peer, c Config) int { return p.Subnet.Compare(c.Subnet) })
	round := n.pathWatch.next(peers, self)
	full, err := n.probe(round, 0, mtu)
	if err != nil {
		return err
	}
	small, err := n.probe(slices.DeleteFunc(slices.Clone(round), func(p Peer) bool { return full[p.Addr] }), 0, 0)
	if err != nil {
		return err
	}
	results := make([]pathResult, len(round))
	for i, p := range round {
		results[i] = pathResult{Peer: p, size: mtu, full: full[p.Addr], small: small[p.Addr]}
		if !results[i].full {
			port, headers := n.encapsulation(p)
			results[i].port, results[i].size = port, mtu+headers
		}
	}
	n.pathWatch.take(results, now)
	n.reportPaths(n.pathWatch.report)
	return nil
}

func (n *Network) reportPaths(now *api.Paths) {
	if !reflect.DeepEqual(n.pathReport.Swap(now), now) {
		signal(n.tunnel.changed)
	}
}

// encapsulation returns the UDP port to which the packets for a peer are sent, and how many bytes that adds to each.
// Both are 0 on a direct route.
func (n *Network) encapsulation(p Peer) (port uint16, headers int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.tunnel.carries(p) {
		return cmp.Or(n.tunnel.peers[api.NodeID(p.Node)].endpoint.Port(), api.WireGuardPort), tunnelHeaders
	}
	if _, shared := n.onLink(p.Addr); !shared || n.cfg.Direct != DirectAlways && n.pathTo(p).overlay {
		return n.cfg.Port, overhead
	}
	return 0, 0
}

// hopsTo returns how many nodes a packet for a process of a peer passes after this one.
func (n *Network) hopsTo(p Peer) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.tunnel.carries(p) && n.tunnel.peers[api.NodeID(p.Node)].link.Via != "" {
		return 2
	}
	return 1
}
