package dispatch

import (
	"maps"

	"slipway/api"
)

// recordRouter records what the router of a node reports.
func (s *Server) recordRouter(node api.NodeID, r *api.RouterStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	keepReport(s.balancers, node, r.Balancers)
	keepReport(s.canaries, node, r.Canaries)
	s.recordRequestsLocked(node, r.Services)
	s.recordShedLocked(node, r.Services)
}

// keepReport replaces what a node has reported. Most nodes report nothing, and need no entry.
func keepReport[T any](all map[api.NodeID][]T, node api.NodeID, list []T) {
	if len(list) == 0 {
		delete(all, node)
		return
	}
	all[node] = list
}

// Balancers returns what the routers of connected nodes reported last about their TCP and UDP ports.
func (s *Server) Balancers() map[api.NodeID][]api.BalancerStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := maps.Clone(s.balancers)
	maps.DeleteFunc(out, func(n api.NodeID, _ []api.BalancerStatus) bool { return s.sessions[n] == nil })
	return out
}
