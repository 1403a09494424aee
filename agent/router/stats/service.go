// Package stats counts a service's requests by route, in bounded memory. See "Requests by route" in ../DESIGN.md.
package stats

import (
	"net/http"
	"sync"
	"time"

	"slipway/api"
	"slipway/internal/requests"
)

// Service holds the statistics of one service. The zero value is ready, and safe for concurrent use.
type Service struct {
	mu     sync.Mutex
	table  table
	logged logBudget
}

// Request is a request that has begun.
type Request struct {
	// Pattern is its route, as far as that is known before the response. It can contain a secret, so it must never be
	// stored or logged.
	Pattern string

	service        *Service
	route          *route // nil if the table does not have its exact route
	method, target string
}

// Outcome is how a request ended.
type Outcome struct {
	Result requests.Result
	Status int
	Begun  time.Time
	Took   time.Duration // until the head of the response
	Client string        // its address
	// NoRoutes means that the request counts only towards the service's total.
	NoRoutes bool
}

// Begin looks up the route of a request. It does not allocate.
func (s *Service) Begin(method, target string) Request {
	var buffer [patternMax]byte
	pattern := fold(buffer[:0], method, target)
	req := Request{Pattern: requests.Other, service: s, method: method, target: target}
	s.mu.Lock()
	defer s.mu.Unlock()
	if req.route = s.table.routes[string(pattern)]; req.route != nil {
		req.Pattern = req.route.pattern
	} else if group := s.table.group(s.table.knownPrefix(pattern)); group != nil {
		req.Pattern = group.pattern
	}
	return req
}

// End counts the request. If it should be logged, End returns the name of its route and the kind of line.
func (req *Request) End(o Outcome) (name string, log requests.Kind) {
	s := req.service
	c := clientAt(o.Client)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := req.route
	if r == nil || r.removed {
		var buffer [patternMax]byte
		r = s.table.place(fold(buffer[:0], req.method, req.target), exists(o.Status))
	}
	r.idle = 0
	if !r.group || o.Result == requests.OK {
		r.hits++
	}
	isolated := s.table.addClient(r, c).isolated(r, c, o)
	if o.NoRoutes && r.pattern != requests.NotFound {
		r = s.table.add(requests.Unrecorded)
		r.idle = 0
		r.hits++
	}
	r.counts.Observe(o.Result, o.Took)
	if isolated {
		r.counts.Isolated[o.Result]++
	}
	if log = s.sample(r, o); log != "" {
		name = s.table.publicName(r)
	}
	return name, log
}

// exists reports whether a status suggests that the app has the route.
func exists(status int) bool {
	return status != http.StatusNotFound && status != http.StatusMethodNotAllowed && status != http.StatusNotImplemented
}

// Take returns the counts since the last call. The agent calls it every 15 seconds, which also ages the routes.
func (s *Service) Take(key api.ServiceKey) (out []requests.RouteCounts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	byName := map[string]requests.Counts{}
	for _, r := range s.table.routes {
		r.idle++
		if r.counts.Total() > 0 {
			name := s.table.publicName(r)
			byName[name] = byName[name].Plus(&r.counts)
			r.counts = requests.Counts{}
		}
	}
	for name, counts := range byName {
		out = append(out, requests.RouteCounts{Key: key, Route: name, Counts: counts})
	}
	s.table.age()
	return out
}
