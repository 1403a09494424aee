// Package web does what services ask of the router besides passing their requests on: the group http of the manifest.
//
// A service that asks for nothing has no Options, and its requests no Exchange, so they cost nothing here. The methods
// of Exchange that every request needs accept nil.
package web

import (
	"reflect"

	"slipway/agent/router/accesslog"
	"slipway/api"
)

// Set has the options of all services. Those that stay as they are keep their state from one route table to the next.
// It is not safe for concurrent use.
type Set struct {
	known map[api.ServiceKey]*Options
	logs  *accesslog.Logs
}

// Options are those of one service.
type Options struct {
	key   api.ServiceKey
	spec  api.HTTP
	log   *accesslog.Log // nil for none
	rate  *limiter       // nil for none
	users *users         // nil lets everybody
	// pages replace those of the router, by status; those of a class have 4 or 5.
	pages map[int]*Page
}

// NoRoutes reports whether the service forbids recording the paths of its requests. o may be nil.
func (o *Options) NoRoutes() bool { return o != nil && o.spec.NoRoutes }

// New returns an empty set whose services log their requests.
func New(logs *accesslog.Logs) *Set { return &Set{known: map[api.ServiceKey]*Options{}, logs: logs} }

// Of returns the options of a service; nil if it asks for nothing.
func (s *Set) Of(key api.ServiceKey, spec *api.HTTP) *Options {
	if spec == nil || reflect.ValueOf(*spec).IsZero() {
		return nil
	}
	if old := s.known[key]; old != nil && reflect.DeepEqual(old.spec, *spec) {
		return old
	}
	o := &Options{key: key, spec: *spec, users: newUsers(spec.Logins)}
	if spec.Log != "" {
		o.log = s.logs.Of(key)
	}
	if spec.RateEvery > 0 {
		o.rate = newLimiter(spec.RateEvery, spec.RateBurst)
	}
	o.pages = compile(spec.Errors)
	s.known[key] = o
	return o
}

// Keep forgets the services that are not in a table.
func (s *Set) Keep(t api.RouteTable) {
	named, logged := make(map[api.ServiceKey]bool, len(t.Routes)), map[api.ServiceKey]bool{}
	for i := range t.Routes {
		h := t.Routes[i].HTTP
		named[t.Routes[i].Key] = h != nil
		logged[t.Routes[i].Key] = true // failed and slow requests are always logged
	}
	s.logs.Keep(logged)
	for key := range s.known {
		if !named[key] {
			delete(s.known, key)
		}
	}
}
