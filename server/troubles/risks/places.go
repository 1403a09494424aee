package risks

import (
	"cmp"
	"maps"
	"net"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// place is a part of the rack that can vanish as a whole.
type place struct {
	kind, name string
	nodes      []*api.Node
	servers    []api.Server
}

func (p *place) has(id api.NodeID) bool {
	return slices.ContainsFunc(p.nodes, func(n *api.Node) bool { return n.ID == id })
}

func (p *place) ids() (ids []api.NodeID) {
	for _, n := range p.nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// places returns the zones, then the nodes, then the servers that are on the machine of no node. Nodes that are down
// have vanished already.
func places(v *state.View, servers []api.Server) []place {
	var nodes []place
	zones := map[string]*place{}
	alone := slices.Clone(servers)
	for n := range v.Nodes() {
		alone = slices.DeleteFunc(alone, func(s api.Server) bool { return sameMachine(&s, n) })
		if n.Status == api.NodeDown {
			continue
		}
		nodes = append(nodes, place{kind: "node", name: v.NodeName(n.ID), nodes: []*api.Node{n}})
		if zone := n.Zone(); zone != "" {
			zones[zone] = cmp.Or(zones[zone], &place{kind: "zone", name: zone})
			zones[zone].nodes = append(zones[zone].nodes, n)
		}
	}
	var all []place
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		all = append(all, *zones[zone])
	}
	slices.SortStableFunc(nodes, func(a, b place) int { return cmp.Compare(a.name, b.name) })
	all = append(all, nodes...)
	for i := range all {
		all[i].servers = slices.DeleteFunc(slices.Clone(servers), func(s api.Server) bool {
			return !slices.ContainsFunc(all[i].nodes, func(n *api.Node) bool { return sameMachine(&s, n) })
		})
	}
	for _, s := range alone {
		all = append(all, place{kind: "server", name: s.Called(), servers: []api.Server{s}})
	}
	return all
}

// sameMachine reports whether a server and a node have the same host name or the same address.
func sameMachine(s *api.Server, n *api.Node) bool {
	return s.Name != "" && s.Name == n.Name ||
		n.Addr != "" && (host(s.Addr) == host(n.Addr) || host(s.Raft) == host(n.Addr))
}

func host(addr string) string {
	if h, _, err := net.SplitHostPort(addr); err == nil {
		return h
	}
	return addr
}

// fate returns what the loss of a place leaves of the servers. Those that are silent count as lost too.
func (r *Rack) fate(p *place) api.RackFate {
	voters, votes, left := 0, 0, 0
	for _, s := range r.Servers {
		stays := s.Status == "alive" && !slices.ContainsFunc(p.servers, func(gone api.Server) bool { return gone.ID == s.ID })
		if s.Voter {
			voters++
		}
		if stays {
			left++
		}
		if stays && s.Voter {
			votes++
		}
	}
	switch {
	case len(p.servers) == 0 || votes > voters/2:
		return api.RackGoesOn
	case left > 0:
		return api.RackNoMajority
	case r.InBucket:
		return api.RackInBucket
	}
	return api.RackLost
}
