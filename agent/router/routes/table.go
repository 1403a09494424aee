// Package routes compiles the route table that the agent sends, so that a request quickly finds its route, and chooses
// the process that gets it. It also has what a route keeps from one table to the next: its canary, the requests that it
// holds while its service is paused or asleep, and its counters.
package routes

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/agent/router/certificates"
	"slipway/agent/router/targets"
	"slipway/agent/router/web"
	"slipway/api"
)

// Table is a compiled api.RouteTable. It is immutable, and shared by all requests that use it.
type Table struct {
	Spec  api.RouteTable
	exact map[string]*Route
	// wildcards maps "example.com" to the route of "*.example.com".
	wildcards map[string]*Route
	services  map[api.ServiceKey]*Route
	// Targets has every target of the routes.
	Targets map[targets.ID]*targets.Target
	// Drains has the longest drain limit among the routes of each target.
	Drains map[targets.ID]time.Duration
	// Challenges has the answers for CAs.
	Challenges certificates.Challenges
	// Gates hold the requests for paused services, and Asleep those for services without a copy that get one then.
	Gates, Asleep Gates
}

// Find returns the route of a normalised host, or nil. An exact name takes precedence over a wildcard. A request
// continues with Route.At.
func (t *Table) Find(host string) *Route {
	if rt, ok := t.exact[host]; ok {
		return rt
	}
	if len(t.wildcards) == 0 {
		return nil
	}
	if i := strings.IndexByte(host, '.'); i > 0 {
		return t.wildcards[host[i+1:]]
	}
	return nil
}

// Service returns the route of a service, or nil.
func (t *Table) Service(key api.ServiceKey) *Route { return t.services[key] }

// Compiler compiles route tables. It has what all compiled tables share.
type Compiler struct {
	Sticky    []byte          // signs session cookies while a table has no key
	DrainWake chan<- struct{} // see targets.New
	Metrics   *Metrics
	Web       *web.Set
	Canaries  Canaries
	Traffic   Traffic
	Woken     chan struct{} // see HeldCall
	Servers   *tls.Config   // verifies the targets of the console
}

// Compile returns the compiled table for spec. It reuses the known targets of earlier tables. Invalid parts are left
// out and described in the second result: one bad route must not block changes to all others. It does not affect
// running requests. before is the current table, or nil; requests that wait there for the end of a pause continue to.
func (c *Compiler) Compile(spec api.RouteTable, known map[targets.ID]*targets.Target,
	before *Table,
) (*Table, []string) {
	t := &Table{
		Spec:      spec,
		exact:     make(map[string]*Route),
		wildcards: make(map[string]*Route),
		services:  make(map[api.ServiceKey]*Route),
		Targets:   make(map[targets.ID]*targets.Target),
		Drains:    make(map[targets.ID]time.Duration),
	}
	keys := append(slices.Clip(spec.StickyKeys), c.Sticky)
	var problems []string
	problem := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	t.Challenges = certificates.NewChallenges(spec.Challenges, problem)
	if before == nil {
		before = &Table{}
	}
	t.Gates, t.Asleep = before.Gates.Next(spec.Pauses), before.Asleep.Sleepers(spec.Routes, c.Woken)
	sites := newSites()
	for _, rs := range spec.Routes {
		if rs.Scheme == api.SchemeTCP || rs.Scheme == api.SchemeUDP || rs.Barrier {
			continue // not HTTP, or not for this router
		}
		rt := c.route(rs, problem)
		rt.Gate, rt.Asleep = t.Gates.Of(rs.Key), t.Asleep[rs.Key]
		if rs.Bucket {
			rt.Gate = nil
		}
		for _, id := range targetIDs(&rs, problem) {
			tg := t.Targets[id]
			if tg == nil {
				if tg = known[id]; tg == nil {
					tg = c.newTarget(rs.Key, id)
				}
				t.Targets[id] = tg
			}
			t.Drains[id] = max(t.Drains[id], rt.drain)
			rt.add(tg, keys)
		}
		rt.Overload = overloadGate(&rs, rt, before.services[rs.Key])
		rt.Traffic = c.Traffic.Counter(&rs)
		split := c.Canaries.Split(rs.Canary)
		rt.compareCopies(before.services[rs.Key], split)
		rt.divide(split)
		for _, host := range rs.Hosts {
			t.addHost(host, rt, problem)
		}
		for _, r := range rs.Redirects {
			moved := *rt
			moved.Moved = &r
			t.addHost(r.From, &moved, problem)
		}
		t.services[rs.Key] = rt
		sites.add(&rs, rt, problem)
	}
	t.addDomains(spec.Added)
	sites.install(t.exact, "")
	sites.install(t.wildcards, "*.")
	c.Canaries.Keep(spec)
	c.Traffic.Keep(spec)
	return t, problems
}

func (c *Compiler) newTarget(key api.ServiceKey, id targets.ID) *targets.Target {
	target := targets.New(id, c.DrainWake)
	if key == api.ConsoleKey {
		target.TLS = c.Servers
	}
	return target
}

// targetIDs returns the targets of a route that can get requests.
func targetIDs(rs *api.Route, problem func(string, ...any)) (ids []targets.ID) {
	for _, ts := range rs.Targets {
		ap, err := netip.ParseAddrPort(ts.Addr)
		if err == nil && ap.Port() == 0 && len(rs.Balancers) > 0 {
			continue // serves only balancers
		}
		if err != nil || ap.Port() == 0 {
			problem("%s: target %s has address %q, not an IP address and a port", rs.Key, ts.Process, ts.Addr)
			continue
		}
		ids = append(ids, targets.ID{Process: ts.Process, Addr: ap.String(), Scheme: rs.Scheme})
	}
	return ids
}

// addDomains adds the hosts that were added without a release, unless a manifest has them too.
func (t *Table) addDomains(all []api.AddedHosts) {
	for _, added := range all {
		rt := t.services[added.Key]
		for _, host := range added.Hosts {
			if rt != nil {
				t.addHost(host, rt, func(string, ...any) {})
			} else if t.exact[host] == nil {
				t.exact[host] = nil // its service is gone, and the wildcard of another app must not get its visitors
			}
		}
	}
}

func (t *Table) addHost(host string, rt *Route, problem func(string, ...any)) {
	names := t.exact
	name, wild := strings.CutPrefix(host, "*.")
	if wild {
		names = t.wildcards
	}
	name, ok := NormalHost(name)
	if !ok {
		problem("%s: host %q is not a name", rt.Key, host)
		return
	}
	if other := names[name]; other != nil {
		if other.Key != rt.Key {
			problem("%s: host %q belongs to %s already", rt.Key, host, other.Key)
		}
		return
	}
	names[name] = rt
}
