package stats

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/internal/requests"
)

const (
	// clientsMin is how many different clients must have used a path segment before it is stored or logged.
	clientsMin = 3
	// A client has a route to itself once the route has served nobody else for aloneAfter.
	aloneAfter = time.Hour
	// leadMax limits the lead of a route's noisiest client, so that another can take its place.
	leadMax = 20
	// A failure is the first of its kind if no other came within recentFailure.
	recentFailure = 10 * time.Minute
)

// client is the hash of a client's address. It never leaves the router's memory.
type client uint64

// clientAt returns the client with an address. Over IPv6, one client usually has a whole /64.
func clientAt(addr string) client {
	if strings.Contains(addr, ":") {
		if ip, err := netip.ParseAddr(addr); err == nil && !ip.Is4In6() {
			bytes := ip.As16()
			return client(maphash.Bytes(seed, bytes[:8]))
		}
	}
	return client(maphash.String(seed, addr))
}

// audience describes the clients of a prefix.
type audience struct {
	clients []client // the first clientsMin of them
	// The rest is about the routes whose public name ends at this prefix.
	served   client    // the latest client that got a good response; 0 for none
	switched time.Time // when served last changed from one client to another
	noisiest client    // the winner of a majority vote among the failures
	lead     int
	failed   time.Time // the latest failure
	previous client    // whose failure that was
}

func (a *audience) shared() bool { return len(a.clients) == clientsMin }

// addClient records that a client has used a route, and therefore each of its prefixes. It returns the audience of the
// route's public name.
func (t *table) addClient(r *route, c client) *audience {
	if r.shared != nil {
		return r.shared
	}
	for prefix := r.pattern; prefix != ""; prefix = parent(prefix) {
		a := t.audiences[prefix]
		if a.shared() || slices.Contains(a.clients, c) {
			break
		}
		a.clients = append(a.clients, c)
	}
	prefix := t.publicPrefix(r)
	a := t.audiences[strings.TrimSuffix(prefix, "/*")]
	if prefix == r.pattern && t.audiences[prefix].shared() {
		r.shared = a
	}
	return a
}

// publicPrefix returns as much of a route's pattern as enough clients have used. "GET" and "GET /" need none.
func (t *table) publicPrefix(r *route) string {
	prefix := r.pattern
	for !t.audiences[prefix].shared() && parent(prefix) != "" && !strings.HasSuffix(prefix, "/") {
		prefix = parent(prefix)
	}
	return prefix
}

// publicName returns the name under which a route is stored and logged.
func (t *table) publicName(r *route) string {
	if prefix := t.publicPrefix(r); prefix != r.pattern {
		return prefix + "/*"
	}
	return r.pattern
}

// parent returns a pattern without its last segment, or "" if it has none.
func parent(pattern string) string { return pattern[:max(0, strings.LastIndexByte(pattern, '/'))] }

// isolated records an outcome. It reports whether that is a failure which says nothing about other clients.
func (a *audience) isolated(r *route, c client, o Outcome) bool {
	if o.Result == requests.OK {
		if a.served != 0 && a.served != c {
			a.switched = o.Begun
		}
		a.served = c
		r.worked = true
	}
	if o.Result != requests.AppError && o.Result != requests.RouterError && o.Result != requests.Unanswered {
		return false
	}
	repeated := a.repeats(c, o.Begun)
	if r.worked && a.served == c && (a.switched.IsZero() || o.Begun.Sub(a.switched) >= aloneAfter) {
		return false // there are no other clients
	}
	// Scanners try paths that nobody else uses. Their failures must not add up under the name that such paths share.
	unnamed := o.NoRoutes || r.shared == nil
	return repeated || unnamed && !r.worked || r.group && isTopLevel(r.pattern)
}

// repeats records a client's failure, and reports whether it shows nothing new: the client also had the previous
// failure, or has most of them. A first failure shows nothing either, or one client would count once on each router.
func (a *audience) repeats(c client, now time.Time) bool {
	repeated := c == a.previous || c == a.noisiest || now.Sub(a.failed) > recentFailure
	a.previous = c
	a.failed = now
	switch {
	case a.noisiest == c:
		a.lead = min(a.lead+1, leadMax)
	case a.lead > 0:
		a.lead--
	default:
		a.noisiest = c
	}
	return repeated
}
