package certificates

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// WildcardProblem is why a wildcard gets no certificate: CAs want to see its DNS changed.
const WildcardProblem = "a wildcard needs a change of its DNS; name your DNS provider: slipway rack certs dns set, " +
	"or import a certificate: slipway rack certs import"

// spare is how long before the end of an imported certificate the rack requests its own.
const spare = 24 * time.Hour

// Plan is what the rack does next about its certificates.
type Plan struct {
	// Commands record which names cannot get a certificate, and remove certificates that are of no use any more.
	Commands []state.Command
	// Request has the names that need a certificate now, the most urgent first.
	Request []string
	// Added has the records of those among them that were added without a release. Their DNS must lead here first.
	Added map[string]*state.AddedDomain
	// Waiting has the names that would be requested, if the limits of the CA allowed it.
	Waiting []string
	// Valid has the names with a certificate that is renewed later.
	Valid []string
	// Tell means that the CA does not know the new e-mail address of the rack's account yet.
	Tell bool
	// Wake is when to look again if nothing changes; zero for never.
	Wake time.Time

	wishes wishes
	// shared has the ID of the certificate for each name that shares one, and turns when each of Waiting may be ordered.
	shared map[string]string
	turns  map[string]time.Time
}

// Next decides what to do about certificates. Without a CA, the rack requests none.
func Next(v *state.View, now time.Time) Plan {
	p := Plan{Added: map[string]*state.AddedDomain{}, turns: map[string]time.Time{}}
	if c, ok := v.Certifier(); ok {
		p.wishes, p.Wake = wanted(v, now)
		p.shared = p.wishes.shared()
		p.Tell = c.Account != "" && c.Email != "" && c.Told != c.Email // acmez cannot remove an address
	}
	why := p.wishes.why
	names, room, pace := slices.Sorted(maps.Keys(why)), v.CertificatesMax()-len(v.CertificateIDs()), paceOf(v, now)
	var due []request
	for _, host := range names {
		r, known := v.Certificate(host)
		if !known {
			if room <= 0 {
				continue // nothing about it could be stored
			}
			room--
			r = &state.Certificate{ID: host}
		}
		if p.check(v, r, now) {
			due = append(due, request{r, why[host]})
		}
		chosen := why[host] != inManifest && why[host] != wasAdded && strings.HasPrefix(host, "*.")
		if !known && chosen { // its record keeps the choice of a wildcard
			p.Commands = append(p.Commands, state.FailCertificate{Host: host})
		}
	}
	slices.SortFunc(due, urgency)
	for _, r := range due {
		if turn := pace.turn(v, r); now.Before(turn) {
			p.Waiting, p.turns[r.ID], p.Wake = append(p.Waiting, r.ID), turn, steps.Sooner(p.Wake, turn)
			continue
		}
		p.Request = append(p.Request, r.ID)
		if r.why == wasAdded {
			p.Added[r.ID], _ = v.AddedDomain(v.Host(r.ID).App, r.ID)
		}
	}
	p.forget(v, now, names)
	return p
}

// check reports whether a certificate is due. Otherwise it notes why not.
func (p *Plan) check(v *state.View, r *state.Certificate, now time.Time) (due bool) {
	switch {
	case strings.HasPrefix(r.ID, "*.") && ProviderOf(v, r.ID) == nil:
		if r.Problem != WildcardProblem {
			p.Commands = append(p.Commands, state.FailCertificate{Host: r.ID, Problem: WildcardProblem})
		}
	case now.Before(r.DueAt(now)):
		p.Wake = steps.Sooner(p.Wake, r.DueAt(now))
		if valid(r, now) {
			p.Valid = append(p.Valid, r.ID)
		}
	default:
		return true
	}
	return false
}

// request is a certificate that is due.
type request struct {
	*state.Certificate
	why origin
}

// urgency puts the rack's own names first, and then the names of manifests without a certificate. Then come renewals,
// by the end of the old certificate, so that thousands of new names do not hold them up. Among equals, those that wait
// longest come first.
func urgency(a, b request) int {
	rank := func(r request) int {
		if r.Chain != "" && r.why != ofRack {
			return 2*int(inManifest) + 1
		}
		return 2 * int(r.why)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), a.Until.Compare(b.Until), a.Due().Compare(b.Due()),
		strings.Compare(a.ID, b.ID))
}

// forget removes certificates that the rack requested for names that need none any more. A valid one stays until it
// expires, because CAs limit how often they sign one for the same name.
func (p *Plan) forget(v *state.View, now time.Time, names []string) {
	for r := range v.Certificates() {
		if _, needed := slices.BinarySearch(names, r.ID); needed || !r.Automatic {
			continue
		}
		if valid(r, now) {
			p.Wake = steps.Sooner(p.Wake, r.Until)
			continue
		}
		p.Commands = append(p.Commands, state.RemoveCertificate{ID: r.ID})
	}
}

// importedHosts returns the names in the imported certificates that are valid, and when that changes.
func importedHosts(v *state.View, now time.Time) (hosts map[string]bool, changes time.Time) {
	hosts = map[string]bool{}
	for r := range v.Certificates() {
		if r.Automatic || r.Chain == "" {
			continue
		}
		from, until := r.From, r.Until.Add(-spare)
		switch {
		case now.Before(from):
			changes = steps.Sooner(changes, from)
		case now.Before(until):
			changes = steps.Sooner(changes, until)
			for _, host := range r.Hosts {
				hosts[strings.ToLower(host)] = true
			}
		}
	}
	return hosts, changes
}

// covers reports whether one of the names is the host, or a wildcard for it. A wildcard stands for one label.
func covers(names map[string]bool, host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return names[host] || names["*."+parent]
}

// localDomains are domains that no CA outside the rack signs certificates for.
var localDomains = []string{"localhost", "internal", "local"}

// belowLocal reports whether a host is below a domain of the rack that is a local name.
func belowLocal(v *state.View, host string) bool {
	return slices.ContainsFunc(v.Rack().Domains(), func(domain string) bool { return onlyLocal(host, domain) })
}

// onlyLocal reports whether a host is below a domain, and that is a local name.
func onlyLocal(host, domain string) bool {
	if domain == "" || host != domain && !strings.HasSuffix(host, "."+domain) {
		return false
	}
	_, err := netip.ParseAddr(domain)
	return err == nil || slices.Contains(localDomains, domain[strings.LastIndexByte(domain, '.')+1:])
}

// ProviderOf returns the DNS provider that has a host name, or nil. If several do, it is the one with the longest
// domain.
func ProviderOf(v *state.View, host string) *state.DNSProvider {
	var best *state.DNSProvider
	most := -1
	host = strings.TrimPrefix(host, "*.")
	for p := range v.DNSProviders() {
		if n := p.Has(host); n > most {
			best, most = p, n
		}
	}
	return best
}

// Life returns how long the manifest wants the certificate of a host name to be valid; 0 leaves it to the CA.
func Life(v *state.View, host string) time.Duration {
	a, _ := v.App(v.Host(host).App)
	if a == nil {
		return 0
	}
	if r, ok := v.Release(a.Release); ok {
		for _, s := range r.Services {
			if s.CertificateLife > 0 && slices.Contains(state.HostsOf([]api.ServiceSpec{s}), host) {
				return s.CertificateLife
			}
		}
	}
	return 0
}
