package agent

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
)

// tableCopies are the worker's copies of the servers' tables. Servers send whole tables first, and then changes. A new
// session sends the digests of its tables, and if the server knows them, it sends only changes. A table that was
// passed on is never modified.
type tableCopies struct {
	peersDigest, namesDigest uint64 // of the tables below; 0 for none

	assignments map[api.ProcessID]api.Assignment
	names       map[string][]netip.AddrPort
	peers       map[string]*pb.Peer
}

// Assignments applies a set, or changes to it, and returns the whole set, sorted by process ID. If this agent
// cannot read an assignment, it keeps the old one and names the process in the error. The others are not affected.
func (c *tableCopies) Assignments(m *pb.AssignmentSet) (set api.AssignmentSet, unread error) {
	before := c.assignments
	if !m.Change || c.assignments == nil {
		c.assignments = map[api.ProcessID]api.Assignment{}
	}
	for _, id := range m.Gone {
		delete(c.assignments, api.ProcessID(id))
	}
	for _, doc := range m.Assignment {
		a, err := pb.Unmarshal[api.Assignment](doc)
		if err != nil {
			unread = errors.Join(unread, fmt.Errorf("process %q: %w", a.Process, err))
			old, known := before[a.Process]
			if !known {
				continue
			}
			a = old
		}
		c.assignments[a.Process] = a
	}
	set.Version = m.Version
	for _, id := range slices.Sorted(maps.Keys(c.assignments)) {
		set.Assignments = append(set.Assignments, c.assignments[id])
	}
	return set, unread
}

// Names applies names, or changes to them, and returns the endpoints of all names.
func (c *tableCopies) Names(m *pb.Names) (map[string][]netip.AddrPort, error) {
	c.namesDigest = 0 // until all of the message is applied
	all := map[string][]netip.AddrPort{}
	if m.Change {
		maps.Copy(all, c.names)
	}
	for _, n := range m.Name {
		added, err := pb.UnpackEndpoints(n.Added)
		if err != nil {
			return nil, err
		}
		removed, err := pb.UnpackEndpoints(n.Removed)
		if err != nil {
			return nil, err
		}
		now := append(slices.Clone(all[n.Name]), added...)
		slices.SortFunc(now, netip.AddrPort.Compare)
		slices.SortFunc(removed, netip.AddrPort.Compare)
		now = slices.DeleteFunc(slices.Compact(now), func(e netip.AddrPort) bool {
			_, gone := slices.BinarySearchFunc(removed, e, netip.AddrPort.Compare)
			return gone
		})
		all[n.Name] = now
		if len(now) == 0 {
			delete(all, n.Name)
		}
	}
	c.names, c.namesDigest = all, m.Digest
	return all, nil
}

// Peers applies peers, or changes to them, and returns all, sorted by node.
func (c *tableCopies) Peers(m *pb.Peers) ([]*pb.Peer, error) {
	c.peersDigest = 0 // until all of the message is applied
	var list pb.PeerList
	if err := proto.Unmarshal(m.List, &list); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the servers' list of nodes: %w", err)
	}
	if !m.Change || c.peers == nil {
		c.peers = map[string]*pb.Peer{}
	}
	for _, p := range list.Peer {
		if p.Subnet == "" {
			delete(c.peers, p.Node)
		} else {
			c.peers[p.Node] = p
		}
	}
	all := slices.Collect(maps.Values(c.peers))
	slices.SortFunc(all, func(a, b *pb.Peer) int { return strings.Compare(a.Node, b.Node) })
	c.peersDigest = m.Digest
	return all, nil
}
