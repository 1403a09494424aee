package routes

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"slipway/agent/router/clients"
	"slipway/agent/router/overload"
	"slipway/agent/router/peers"
	"slipway/agent/router/targets"
	"slipway/agent/router/web"
	"slipway/api"
)

// Default times.
const (
	// TimeoutDefault is for routes without a timeout, DrainDefault for routes without a drain limit.
	TimeoutDefault = 60 * time.Second
	DrainDefault   = 30 * time.Second
	// WebSocketDefault is how long a WebSocket may be silent if its route has no limit.
	WebSocketDefault = time.Hour
)

// Route is a compiled api.Route. It is immutable once its table is in use.
type Route struct {
	// site is set, and nothing else, for a host that has paths. At leads from there to the route of a request.
	site *site

	Key         api.ServiceKey
	Scheme      api.Scheme
	Redirect    bool
	Bucket      bool
	Timeout     time.Duration
	IdleTimeout time.Duration // how long an upgraded connection or an event stream may be silent
	drain       time.Duration
	// restricted routes accept only clients from the allowed networks. If allowed is empty, they accept nobody.
	restricted bool
	allowed    []netip.Prefix
	denied     []netip.Prefix // refused even if they are allowed
	targets    []*targets.Target
	// sessions maps the tokens in session cookies to targets; nil if the route is not sticky. tokens maps a target to
	// the token for new cookies.
	sessions map[string]*targets.Target
	tokens   map[*targets.Target]string
	Metrics  *ServiceMetrics
	// Moved is set if the route only redirects to another host, Gate while its service is paused, and Asleep while it has
	// no copy and a request starts one.
	Moved        *api.Redirect
	Gate, Asleep *Gate
	// Overload holds and refuses requests while the service is overloaded; nil if its manifest turns that off.
	Overload *overload.Gate
	// Traffic counts the requests.
	Traffic *TrafficCounter
	Web     *web.Options // nil if the service asks for nothing
	// Split is set while clients are divided between two releases. sides have the targets of the old and the new one.
	Split *Split
	sides [2]*Route
	// part is set for the sides: sessions has the targets of both.
	part bool
	// Outliers finds the copies that fail much more often than the others; nil if there are not two to compare.
	Outliers *Outliers
	// Verifier is set if forward auth names a service of the rack.
	Verifier *api.Verifier
}

func (c *Compiler) route(rs api.Route, problem func(string, ...any)) *Route {
	rt := &Route{
		Bucket:     rs.Bucket,
		Key:        rs.Key,
		Scheme:     rs.Scheme,
		Redirect:   rs.Redirect,
		Timeout:    rs.Timeout,
		drain:      rs.Drain,
		restricted: len(rs.Whitelist) > 0,
		Metrics:    c.Metrics.Of(rs.Key),
		Web:        c.Web.Of(rs.Key, rs.HTTP),
		Verifier:   rs.Verifier,
	}
	if rt.Timeout <= 0 {
		rt.Timeout = TimeoutDefault
	}
	if rt.IdleTimeout = rs.WebSocketTimeout; rt.IdleTimeout <= 0 {
		rt.IdleTimeout = max(WebSocketDefault, rt.Timeout)
	}
	if rt.drain <= 0 {
		rt.drain = DrainDefault
	}
	for _, s := range rs.Whitelist {
		p, err := clients.ParseNetwork(s)
		if err != nil {
			problem("%s: whitelist entry %q is not a network", rs.Key, s)
			continue
		}
		rt.allowed = append(rt.allowed, p)
	}
	for _, s := range rs.Denylist {
		p, err := clients.ParseNetwork(s)
		if err != nil {
			problem("%s: denylist entry %q is not a network", rs.Key, s)
			continue
		}
		if p.Addr().Is4In6() { // some apps log IPv4 clients as ::ffff:192.0.2.7
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		rt.denied = append(rt.denied, p)
	}
	if rs.Sticky {
		rt.sessions = make(map[string]*targets.Target)
		rt.tokens = make(map[*targets.Target]string)
	}
	return rt
}

// add adds a target to the route while the table is compiled.
func (rt *Route) add(tg *targets.Target, keys [][]byte) {
	rt.targets = append(rt.targets, tg)
	if rt.sessions == nil {
		return
	}
	for _, key := range keys {
		rt.sessions[token(key, rt.Key, tg.ID.Process)] = tg
	}
	rt.tokens[tg] = token(keys[0], rt.Key, tg.ID.Process)
}

// divide divides the targets between two releases; nil leaves them together.
func (rt *Route) divide(s *Split) {
	if s == nil {
		return
	}
	old, fresh := *rt, *rt
	old.targets, fresh.targets = nil, nil
	old.part, fresh.part = true, true
	rt.Split, rt.sides = s, [2]*Route{&old, &fresh}
	for _, tg := range rt.targets {
		side := rt.sides[s.Of(tg.ID.Process)]
		side.targets = append(side.targets, tg)
	}
}

// Whitelist returns the networks whose clients the route admits; none if it is open to strangers.
func (rt *Route) Whitelist() []netip.Prefix { return rt.allowed }

// Admits reports whether a client at an address may use the route.
func (rt *Route) Admits(remote string) bool {
	if !rt.restricted && len(rt.denied) == 0 {
		return true
	}
	addr, err := netip.ParseAddr(remote)
	if err != nil {
		return false
	}
	addr = addr.Unmap().WithZone("") // no network contains an address with a zone
	covers := func(p netip.Prefix) bool { return p.Contains(addr) }
	return !slices.ContainsFunc(rt.denied, covers) && (!rt.restricted || slices.ContainsFunc(rt.allowed, covers))
}

// Side returns the part of a divided route with the release that a client gets, or the whole route if all copies of
// that release were tried or are out of reach.
func (rt *Route) Side(client string, tried []*targets.Target) *Route {
	part := rt.sides[rt.Split.Side(client)]
	if tg := part.pick(tried); tg != nil && tg.Reached() {
		return part
	}
	return rt
}

// Choose returns the target in the session cookie of a request if there is one, otherwise the least busy, or nil if all
// were tried. It avoids copies that fail. cookie is a new session cookie, or "".
func (rt *Route) Choose(
	r *http.Request, tried []*targets.Target, from clients.Info,
) (tg *targets.Target, cookie string) {
	if rt.sessions == nil {
		return rt.pickWorking(tried), ""
	}
	secure := from.Proto == "https"
	tg, stale := rt.session(r)
	if tg == nil || contains(tried, tg) || tg.Standing() == peers.Gone || rt.part && !contains(rt.targets, tg) {
		tg, stale = rt.pickWorking(tried), true
	} else if !tg.Reached() {
		if other := rt.pickWorking(tried); other != nil && other.Reached() {
			return other, "" // the client keeps its cookie, and returns to its session when the node does
		}
	} else if other := rt.keepSession(tg, tried, from.Addr); other != tg {
		return other, rt.cookie(r, other, secure)
	}
	if tg == nil || !stale {
		return tg, ""
	}
	return tg, rt.cookie(r, tg, secure)
}

// exactTargets is the number of targets up to which pick compares all of them. Above it, pick compares two random ones
// (Mitzenmacher: "The power of two choices in randomized load balancing", 2001).
const exactTargets = 16

// pick returns the target with the fewest open requests that was not tried yet, or nil. Targets that just refused a
// connection come after the others, and those on unreached nodes last. A target that is gone is never chosen.
func (rt *Route) pick(tried []*targets.Target) *targets.Target {
	n := len(rt.targets)
	switch {
	case n == 0:
		return nil
	case n == 1 && len(tried) == 0 && rt.targets[0].Reached():
		return rt.targets[0]
	case n > exactTargets && len(tried) == 0:
		a, b := rt.targets[rand.IntN(n)], rt.targets[rand.IntN(n)]
		if !a.Suspected() && !b.Suspected() && a.Reached() && b.Reached() {
			if b.InFlight() < a.InFlight() {
				return b
			}
			return a
		}
	}
	var best, suspected, unreached choice
	for _, tg := range rt.targets {
		switch {
		case contains(tried, tg), tg.Standing() == peers.Gone:
		case !tg.Reached():
			unreached.offer(tg)
		case tg.Suspected():
			suspected.offer(tg)
		default:
			best.offer(tg)
		}
	}
	return cmp.Or(best.target, suspected.target, unreached.target)
}

// choice keeps the target with the fewest open requests of those offered. Among equals, each is equally likely.
type choice struct {
	target *targets.Target
	load   int
	equals int
}

func (c *choice) offer(tg *targets.Target) {
	load := tg.InFlight()
	switch {
	case c.target == nil || load < c.load:
		*c = choice{tg, load, 1}
	case load == c.load:
		if c.equals++; rand.IntN(c.equals) == 0 {
			c.target = tg
		}
	}
}

func contains(list []*targets.Target, tg *targets.Target) bool {
	for _, t := range list {
		if t == tg {
			return true
		}
	}
	return false
}
