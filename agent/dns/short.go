package dns

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"slipway/internal/topdomain"
)

const (
	// verdictLife is how long it is remembered whether the internet has a name, before its name servers are asked again.
	verdictLife = time.Minute
	// verdictWait is how long a query waits for the first verdict.
	verdictWait = 2 * time.Second
)

// short resolves what a process has looked up in its search domain, APP.ZONE. key is the name without the zone:
// "web.shop.blog" if a process of blog asks for "web.shop". It returns the name in the table that is meant, or key if
// there is none.
//
// Whoever deploys an app chooses the names of its services. If the app is called like a top-level domain, these must
// not hide names of the internet from other apps, except for the names that the servers have claimed (claims.go).
func (s *Server) short(t *table, key string) string {
	at := strings.LastIndexByte(key, '.')
	if at < 0 || t.has(key) || !t.has(key[:at]) {
		return key
	}
	name, asker := key[:at], key[at+1:]
	labels := strings.Split(name, ".")
	service, app := labels[len(labels)-2], labels[len(labels)-1]
	switch {
	case app == asker || !topdomain.Public(name):
		return name
	case service == app:
		return name // a shared resource: the rack itself has given this name to other apps, with a password
	case topdomain.Busy(app):
		return key
	case s.internet.has(service+"."+app, &s.upstreams):
		return key
	}
	return name
}

// verdicts remembers which names of the table also exist on the internet.
type verdicts struct {
	mu    sync.Mutex
	names map[string]*verdict
}

// verdict is what the name servers of the machine have last said about a name. While they fail, it stays. If they have
// never answered, as in a rack without internet, the name does not exist there.
type verdict struct {
	exists bool
	asked  time.Time
	first  chan struct{} // closed when the first question is answered, or has taken too long
}

// has reports whether the internet has a name. Only the first call for a name waits; later ones renew the verdict in
// the background.
func (v *verdicts) has(name string, u *upstreams) bool {
	v.mu.Lock()
	known := v.names[name]
	if known == nil {
		known = (&verdict{first: make(chan struct{})})
		if v.names == nil {
			v.names = map[string]*verdict{}
		}
		v.names[name] = known
	}
	if first := known.asked.IsZero(); first || time.Since(known.asked) >= verdictLife {
		known.asked = time.Now()
		go v.renew(name, known, first, u)
	}
	v.mu.Unlock()
	<-known.first
	v.mu.Lock()
	defer v.mu.Unlock()
	return known.exists
}

// renew asks for a name. It does not count as a waiting query, so a process cannot prevent it with a flood of its own.
func (v *verdicts) renew(name string, known *verdict, first bool, u *upstreams) {
	if first {
		release := sync.OnceFunc(func() { close(known.first) })
		defer release()
		defer time.AfterFunc(verdictWait, release).Stop()
	}
	m := u.forward(context.Background(), new(dns.Msg).SetQuestion(name+".", dns.TypeA), "udp")
	if m.Rcode == dns.RcodeSuccess || m.Rcode == dns.RcodeNameError {
		v.mu.Lock()
		defer v.mu.Unlock()
		known.exists = m.Rcode == dns.RcodeSuccess
	}
}

// keep forgets the names that are not in a table.
func (v *verdicts) keep(t *table) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for name := range v.names {
		if !t.has(name) && !t.parents[name] {
			delete(v.names, name)
		}
	}
}
