package certificates

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/raftstore/state"
	"slipway/server/steps"
)

// WildcardProblem is why a wildcard gets no certificate: CAs want to see its DNS changed.
const WildcardProblem = "a wildcard needs a change of its DNS; name your DNS provider: slipway certs dns set, " +
	"or import a certificate: slipway certs import"

// spare is how long before the end of an imported certificate the rack requests its own.
const spare = 24 * time.Hour

// Plan is what the rack does next about its certificates.
type Plan struct {
	// Commands record which names cannot get a certificate, and remove certificates that are of no use any more.
	Commands []state.Command
	// Request has the names that need a certificate now, the most urgent first.
	Request []string
	// Valid has the names with a certificate that is renewed later.
	Valid []string
	// Tell means that the CA does not know the new e-mail address of the rack's account yet.
	Tell bool
	// Wake is when to look again if nothing changes; zero for never.
	Wake time.Time
}

// Next decides what to do about certificates. Without a CA, the rack requests none.
func Next(v *state.View, now time.Time) Plan {
	var p Plan
	room := state.CertificatesMax
	for range v.Certificates() {
		room--
	}
	var names []string
	if c, ok := v.Certifier(); ok {
		names, p.Wake = Hosts(v, now)
		p.Tell = c.Account != "" && c.Email != "" && c.Told != c.Email // acmez cannot remove an address
	}
	for _, host := range names {
		r, known := v.Certificate(host)
		if !known {
			if room <= 0 {
				continue // nothing about it could be stored
			}
			room--
			r = &state.Certificate{ID: host}
		}
		switch {
		case strings.HasPrefix(host, "*.") && ProviderOf(v, host) == nil:
			if r.Problem != WildcardProblem {
				p.Commands = append(p.Commands, state.FailCertificate{Host: host, Problem: WildcardProblem})
			}
		case now.Before(r.Due()):
			p.Wake = steps.Sooner(p.Wake, r.Due())
			if r.Chain != "" && now.Before(r.Until) {
				p.Valid = append(p.Valid, host)
			}
		default:
			p.Request = append(p.Request, host)
		}
	}
	slices.SortFunc(p.Request, func(a, b string) int { return urgency(v, a, b) })
	p.forget(v, now, names)
	return p
}

// urgency puts names without a certificate first, those that wait longest before the others. Then come renewals, by the
// end of the old certificate.
func urgency(v *state.View, a, b string) int {
	var until, due [2]time.Time
	for i, host := range []string{a, b} {
		if r, ok := v.Certificate(host); ok {
			until[i], due[i] = r.Until, r.Due()
		}
	}
	return cmp.Or(until[0].Compare(until[1]), due[0].Compare(due[1]), strings.Compare(a, b))
}

// forget removes certificates that the rack requested for names that need none any more. A valid one stays until it
// expires, because CAs limit how often they sign one for the same name.
func (p *Plan) forget(v *state.View, now time.Time, names []string) {
	for r := range v.Certificates() {
		if _, needed := slices.BinarySearch(names, r.ID); needed || !r.Automatic {
			continue
		}
		if r.Chain != "" && now.Before(r.Until) {
			p.Wake = steps.Sooner(p.Wake, r.Until)
			continue
		}
		p.Commands = append(p.Commands, state.RemoveCertificate{ID: r.ID})
	}
}

// Hosts returns the domains of active releases that need a certificate from a CA, sorted, and when an imported
// certificate changes that; zero for never.
func Hosts(v *state.View, now time.Time) (hosts []string, changes time.Time) {
	imported, changes := importedHosts(v, now)
	for a := range v.Apps() {
		r, ok := v.Release(a.Release)
		if !ok || a.Deleting {
			continue
		}
		for _, host := range state.HostsOf(r.Services) {
			if v.Host(host).App == a.Name && !covers(imported, host) && !onlyLocal(host, v.Rack().Domain) {
				hosts = append(hosts, host)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts), changes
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

// onlyLocal reports whether a host is below the domain of the rack, and that is a local name.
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
			if slices.ContainsFunc(s.Domains, func(d string) bool { return strings.EqualFold(d, host) }) {
				return s.CertificateLife
			}
		}
	}
	return 0
}
