package routes

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
)

// reportEvery is how often new counts are reported.
const reportEvery = 5 * time.Second

// Traffic has the counts of all services. The zero value is ready to use.
type Traffic struct {
	mu     sync.Mutex
	counts map[api.ServiceKey]*TrafficCounter
}

// TrafficCounter counts the requests for a service, and those that are open.
type TrafficCounter struct {
	requests atomic.Uint64
	open     atomic.Int64
	lookups  atomic.Uint64 // of its name, by processes
	shed     atomic.Uint64
	// wanted is the route's CountRequests. Other services are reported only once they have shed a request.
	wanted bool // guarded by Traffic.mu
}

// Begin counts a request that has arrived.
func (c *TrafficCounter) Begin() {
	c.requests.Add(1)
	c.open.Add(1)
}

// Shed counts a request that was refused because of overload.
func (c *TrafficCounter) Shed() {
	c.shed.Add(1)
}

// End tells that a request, or the connection that it became, has ended.
func (c *TrafficCounter) End() {
	c.open.Add(-1)
}

// Counter returns the counter of a route. It continues to count where an earlier table ended.
func (s *Traffic) Counter(r *api.Route) *TrafficCounter {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts[r.Key]
	if c == nil {
		c = &TrafficCounter{}
		if s.counts == nil {
			s.counts = map[api.ServiceKey]*TrafficCounter{}
		}
		s.counts[r.Key] = c
	}
	c.wanted = r.CountRequests
	return c
}

// Lookup counts that a process has asked for the address of a service. It returns false if that is not counted.
func (s *Traffic) Lookup(key api.ServiceKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts[key]
	if c == nil || !c.wanted {
		return false
	}
	c.lookups.Add(1)
	return true
}

// Keep forgets the counts of services that a table does not have.
func (s *Traffic) Keep(t api.RouteTable) {
	named := map[api.ServiceKey]bool{}
	for i := range t.Routes {
		named[t.Routes[i].Key] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.counts {
		if !named[key] {
			delete(s.counts, key)
		}
	}
}

// Status returns how many requests were counted, by service. held returns how many wait for a copy.
func (s *Traffic) Status(held func(api.ServiceKey) int) (out []api.ServiceRequests) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, c := range s.counts {
		if !c.wanted && c.shed.Load() == 0 {
			continue
		}
		out = append(out, api.ServiceRequests{
			Key: key, Requests: c.requests.Load(), Open: int(c.open.Load()), Held: held(key), Lookups: c.lookups.Load(),
			Shed: c.shed.Load(),
		})
	}
	slices.SortFunc(out, func(a, b api.ServiceRequests) int { return strings.Compare(a.Key.String(), b.Key.String()) })
	return out
}

// Total returns a number that changes whenever there is something new to report.
func (s *Traffic) Total() (total uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.counts {
		total += c.shed.Load()
		if c.wanted {
			total += c.requests.Load() + c.lookups.Load()
		}
	}
	return total
}

// ReportTraffic calls changed whenever one of the totals has changed, until ctx ends.
func ReportTraffic(ctx context.Context, changed func(), totals ...func() uint64) {
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	for last := make([]uint64, len(totals)); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		news := false
		for i, total := range totals {
			now := total()
			news, last[i] = news || now != last[i], now
		}
		if news {
			changed()
		}
	}
}
