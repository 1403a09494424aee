package dispatch

import (
	"time"

	"slipway/api"
)

// Canaries returns what all routers together have counted of each canary. Those that have lost their connection count
// too: they had the requests.
func (s *Server) Canaries() map[api.CanaryID]api.CanaryCount {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.canaries) == 0 {
		return nil
	}
	out := map[api.CanaryID]api.CanaryCount{}
	for _, counts := range s.canaries {
		for _, c := range counts {
			sum := out[c.Split]
			add(&sum.New, c.New)
			add(&sum.Old, c.Old)
			out[c.Split] = sum
		}
	}
	return out
}

// add adds what another router has counted.
func add(sum *api.CanaryTally, t api.CanaryTally) {
	sum.Requests += t.Requests
	sum.Errors += t.Errors
	sum.Abandoned += t.Abandoned
	sum.ClientErrors += t.ClientErrors
	sum.Open += t.Open
	if sum.Times == nil {
		sum.Times = map[time.Duration]uint64{}
	}
	for most, n := range t.Times {
		sum.Times[most] += n
	}
	if sum.Clients == nil && len(t.Clients) > 0 {
		sum.Clients = map[uint32]api.CanaryClient{}
	}
	for client, counts := range t.Clients {
		sum.Clients[client] = sum.Clients[client].Add(counts)
	}
}
