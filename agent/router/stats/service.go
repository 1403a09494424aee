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
	// Pattern is its route, as far as that is known before the response.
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

// End counts the request. It returns the route that counted it, and the kind of line to log, or "" for none.
func (req *Request) End(o Outcome) (pattern string, log requests.Kind) {
	s := req.service
	s.mu.Lock()
	defer s.mu.Unlock()
	r := req.route
	if r == nil || r.removed {
		var buffer [patternMax]byte
		r = s.table.place(fold(buffer[:0], req.method, req.target), exists(o.Status))
	}
	r.counts.Observe(o.Result, o.Took)
	r.hits++
	return r.pattern, s.sample(r, o)
}

// exists reports whether a status suggests that the app has the route.
func exists(status int) bool {
	return status != http.StatusNotFound && status != http.StatusMethodNotAllowed && status != http.StatusNotImplemented
}

// Take returns the counts since the last call. The agent calls it every 15 seconds, which also ages the routes.
func (s *Service) Take(key api.ServiceKey) (out []requests.RouteCounts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.table.routes {
		r.idle++
		if r.counts.Total() > 0 {
			out = append(out, requests.RouteCounts{Key: key, Route: r.pattern, Counts: r.counts})
			r.counts = requests.Counts{}
			r.idle = 0
		}
	}
	s.table.age()
	return out
}
