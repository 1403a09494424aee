package certificates

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// origin is why a name needs a certificate, the most urgent first.
type origin int

const (
	ofRack origin = iota + 1 // the rack's wildcard, or the console
	inManifest
	isAddress // below the domain of the rack
	wasAdded  // without a release
	isAlias   // below the domain of the rack, but not printed
)

// wildcardTries is after how many refusals the names below a wildcard stop waiting for its certificate.
const wildcardTries = 2

// wishes are the certificates that the rack needs, by ID. The ID is a certificate's first name.
type wishes struct {
	why map[string]origin
	// others has the further names of the certificates that several names share.
	others map[string][]string
}

// Hosts returns the IDs of the certificates that the rack needs from a CA, sorted, and when an imported certificate
// changes that; zero for never.
func Hosts(v *state.View, now time.Time) (hosts []string, changes time.Time) {
	w, changes := wanted(v, now)
	return slices.Sorted(maps.Keys(w.why)), changes
}

// wanted returns the certificates for the domains of active releases, the addresses of their services, the domains
// that were added, and the name of the console. A name below a wildcard among them needs none of its own.
func wanted(v *state.View, now time.Time) (w wishes, changes time.Time) {
	imported, changes := importedHosts(v, now)
	w = wishes{why: map[string]origin{}, others: map[string][]string{}}
	for a, r := range activeReleases(v) {
		w.addApp(v, a, r, imported, now)
	}
	for _, domain := range v.Rack().Domains() {
		host := v.Rack().Console + "." + domain
		if v.Rack().Console != "" && !covers(imported, host) && !belowLocal(v, host) {
			w.why[host] = ofRack
			w.addWildcard(v, host, now)
		}
	}
	maps.DeleteFunc(w.why, func(host string, _ origin) bool {
		return host != wildcardOf(host) && w.why[wildcardOf(host)] != 0 && wildcardServes(v, host, now)
	})
	for a, r := range activeReleases(v) {
		for _, domain := range v.Rack().Domains() {
			w.share(v, a, namesBelow(v, domain, a.Name, r.Services).all())
		}
	}
	return w, changes
}

// activeReleases iterates over the apps that have an active release.
func activeReleases(v *state.View) iter.Seq2[*api.App, *api.Release] {
	return func(yield func(*api.App, *api.Release) bool) {
		for a := range v.Apps() {
			if r, ok := v.Release(a.Release); ok && !a.Deleting && !yield(a, r) {
				return
			}
		}
	}
}

// addApp adds each name of an app that no imported certificate covers.
func (w *wishes) addApp(v *state.View, a *api.App, r *api.Release, imported map[string]bool, now time.Time) {
	need := func(hosts []string, why origin) {
		for _, host := range hosts {
			if w.why[host] != 0 || v.Host(host).App != a.Name || covers(imported, host) || belowLocal(v, host) {
				continue
			}
			w.why[host] = why
			if why == isAddress || why == isAlias {
				w.addWildcard(v, host, now)
			}
		}
	}
	need(state.HostsOf(r.Services), inManifest)
	for _, domain := range v.Rack().Domains() {
		names := namesBelow(v, domain, a.Name, r.Services)
		need(names.published, isAddress)
		need(names.aliases, isAlias)
	}
	for d := range v.AddedDomains(a.Name) {
		need([]string{d.Host}, wasAdded)
	}
}

// addWildcard adds the wildcard above an address, if the address gets its certificate that way.
func (w *wishes) addWildcard(v *state.View, address string, now time.Time) {
	wildcard := wildcardOf(address)
	switch {
	case w.why[wildcard] != 0 || !takesWildcard(v, address, now):
	case slices.Contains(v.Rack().Domains(), wildcard[len("*."):]):
		w.why[wildcard] = ofRack
	default:
		w.why[wildcard] = w.why[address]
	}
}

func wildcardOf(host string) string {
	_, parent, _ := strings.Cut(host, ".")
	return "*." + parent
}

// takesWildcard reports whether an address gets its certificate by a wildcard. APP.DOMAIN does, if there is a DNS
// provider. SERVICE.APP.DOMAIN does only after the CA has failed to reach it: while the record
// _acme-challenge.APP.DOMAIN exists, the record *.DOMAIN no longer answers for the app (RFC 4592 §2.2.2).
func takesWildcard(v *state.View, address string, now time.Time) bool {
	wildcard := wildcardOf(address)
	if ProviderOf(v, wildcard) == nil {
		return false
	}
	if _, begun := v.Certificate(wildcard); begun || slices.Contains(v.Rack().Domains(), wildcard[len("*."):]) {
		return true
	}
	own, ok := v.Certificate(address)
	return ok && own.Failures > 0 && !valid(own, now)
}

// wildcardServes reports whether the rack has the certificate of the wildcard above a host, or may expect it soon. A
// host that has one of its own keeps it until then.
func wildcardServes(v *state.View, host string, now time.Time) bool {
	if ProviderOf(v, wildcardOf(host)) == nil || Life(v, host) > 0 {
		return false
	}
	wildcard, begun := v.Certificate(wildcardOf(host))
	if begun && valid(wildcard, now) && wildcard.Failures < wildcardTries {
		return true
	}
	own, ok := v.Certificate(host)
	return !(ok && valid(own, now)) && (!begun || wildcard.Failures < wildcardTries)
}

func valid(r *state.Certificate, now time.Time) bool { return r.Chain != "" && now.Before(r.Until) }
