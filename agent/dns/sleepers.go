package dns

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"slipway/api"
	"slipway/internal/topdomain"
)

// wakeMax is how long a query waits for a service to wake. Resolvers give up after 5 to 10 seconds.
const wakeMax = 9 * time.Second

// Sleepers are the services that have a copy only while somebody uses them.
type Sleepers interface {
	// Lookup counts that a process has asked for a service.
	Lookup(key api.ServiceKey)
	// Wake reports whether a service sleeps. If so, it waits for a copy until ctx ends, and reports whether one has come.
	Wake(ctx context.Context, key api.ServiceKey) (slept, woke bool)
}

// awaitSleeper tells d.Sleepers of a query for the address of a service, and waits while that wakes. It returns false
// if it has not woken in time. The name exists then, so the client should ask again. It also waits for a
// database that is failing over.
func (d *Secondary) awaitSleeper(from net.Addr, q *dns.Msg) bool {
	s := d.server.Load()
	if d.Sleepers == nil || len(q.Question) != 1 || q.Question[0].Qtype != dns.TypeA || s.refuse(from, q) != nil {
		return true
	}
	at, _ := netip.ParseAddrPort(from.String()) // without an address, it is no process
	asker := at.Addr().Unmap()
	name, ok := s.serviceName(s.claimed(strings.ToLower(q.Question[0].Name), asker))
	if !ok {
		return true
	}
	service, app, _ := strings.Cut(name, ".")
	key := api.ServiceKey{App: api.AppName(app), Service: api.ServiceName(service)}
	if slices.ContainsFunc(s.table.Load().addresses(name), net.IP(asker.AsSlice()).Equal) {
		return true // a copy must not wait for itself, nor keep itself awake
	}
	ctx, cancel := context.WithTimeout(context.Background(), wakeMax)
	defer cancel()
	switch slept, woke := d.Sleepers.Wake(ctx, key); { // also if it has an address: its copy may not be healthy yet
	case !slept:
		d.Sleepers.Lookup(key)
		d.awaitDatabase(name)
		return true
	case !woke:
		return false
	}
	return d.awaitName(ctx, name) // the router may know the copy first
}

// awaitName waits for a zone that has a name, and reports whether one has come before ctx ended.
func (d *Secondary) awaitName(ctx context.Context, name string) bool {
	for {
		changed := d.nextChange()
		d.refresh()
		if d.server.Load().table.Load().has(name) {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// serviceName returns "service.app" if a name has one of the forms that stand for it, whether or not that exists.
func (s *Server) serviceName(name string) (string, bool) {
	if own, ok := s.fromConvox(name); ok {
		name = own
	}
	key, below := strings.CutSuffix(name, "."+s.zone)
	switch dots := strings.Count(key, "."); {
	case !below:
		return strings.TrimSuffix(name, "."), dots == 2 && !topdomain.Public(name)
	case dots == 2: // below the search domain of the process that asks
		name = key[:strings.LastIndexByte(key, '.')]
		return name, mayMean(name, key[len(name)+1:])
	default:
		return key, dots == 1
	}
}

// mayMean reports whether a process of an app may mean a service by "service.app", and no name of the internet. Unlike
// short, it does not ask the internet: every lookup of a domain comes here.
func mayMean(name, asker string) bool {
	_, app, _ := strings.Cut(name, ".")
	return app == asker || !topdomain.Public(name) || !topdomain.Busy(app)
}
