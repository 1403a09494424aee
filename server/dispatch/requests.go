package dispatch

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/server/steps/liveness"
)

// rateMin is the shortest time over which the rate of requests is measured. Routers report their counts every few
// seconds.
const rateMin = 8 * time.Second

// nodeRequests is what the router of a node has counted.
type nodeRequests struct {
	at     time.Time
	counts map[api.ServiceKey]uint64 // at that time
	rates  map[api.ServiceKey]float64
	// changed is when a report last had other counts than the one before it.
	changed time.Time
	// partial is true if rates are missing, because this is the router's first report or it has restarted.
	partial bool
}

// sameCounts reports whether two reports have counted the same requests.
func sameCounts(a, b []api.ServiceRequests) bool {
	return slices.EqualFunc(a, b, func(x, y api.ServiceRequests) bool {
		return x.Key == y.Key && x.Requests == y.Requests
	})
}

func (s *Server) recordRequestsLocked(node api.NodeID, list []api.ServiceRequests) {
	repeated := sameCounts(s.traffic[node], list)
	keepReport(s.traffic, node, list)
	if slices.ContainsFunc(list, func(r api.ServiceRequests) bool { return r.Held > 0 }) {
		select {
		case s.held <- struct{}{}:
		default: // nobody has looked since the last one
		}
	}
	now := s.cfg.Now()
	before := s.requests[node]
	if !repeated {
		before.changed = now
		s.requests[node] = before
	}
	// New counts arrive at once. Each heartbeat repeats them, so equal ones may be seconds old, and are no measurement.
	age, took := now.Sub(before.changed), now.Sub(before.at)
	if took < rateMin && took >= 0 || repeated && age < rateMin && age >= 0 {
		return
	}
	next := nodeRequests{
		at: now, changed: before.changed, counts: map[api.ServiceKey]uint64{}, rates: map[api.ServiceKey]float64{},
	}
	for _, r := range list {
		next.counts[r.Key] = r.Requests
		if was, known := before.counts[r.Key]; known && took > 0 && r.Requests >= was { // else the router has begun anew
			next.rates[r.Key] = float64(r.Requests-was) / took.Minutes()
		} else if known || before.at.IsZero() {
			next.partial = true
		}
	}
	s.requests[node] = next
}

// Requests returns how many requests a minute the routers count, for the services that scale by them. known is false if
// a router has not reported lately, or only once: its part is missing then.
func (s *Server) Requests() (rates map[api.ServiceKey]float64, known bool) {
	v := s.cfg.Store.View()
	s.mu.Lock()
	defer s.mu.Unlock()
	rates, known = map[api.ServiceKey]float64{}, true
	now := s.cfg.Now()
	for n := range v.Nodes() {
		if !n.Router || n.Status == api.NodeDown || n.Outage != nil && now.Sub(n.Outage.Since) > liveness.HoldMax {
			continue
		}
		r, ok := s.requests[n.ID]
		if !ok || now.Sub(r.at) > freshMax {
			known = false
			continue
		}
		known = known && !r.partial
		for key, rate := range r.rates {
			rates[key] += rate
		}
	}
	return rates, known
}

// Held receives a value when requests wait for a copy, until somebody has taken it.
func (s *Server) Held() <-chan struct{} { return s.held }

// Traffic returns what the routers of all ready nodes have reported last of the services whose requests they count.
func (s *Server) Traffic() map[api.ServiceKey]api.ServiceRequests {
	v := s.cfg.Store.View()
	s.mu.Lock()
	defer s.mu.Unlock()
	sums := map[api.ServiceKey]api.ServiceRequests{}
	for node, list := range s.traffic {
		if n, ok := v.Node(node); !ok || n.Status != api.NodeReady {
			continue
		}
		for _, r := range list {
			sum := sums[r.Key]
			sums[r.Key] = api.ServiceRequests{Key: r.Key, Requests: sum.Requests + r.Requests,
				Open: sum.Open + r.Open, Held: sum.Held + r.Held, Lookups: sum.Lookups + r.Lookups}
		}
	}
	return sums
}
