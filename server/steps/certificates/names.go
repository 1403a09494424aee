package certificates

import (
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
	inManifest origin = iota + 1
	isAddress         // below the domain of the rack
	wasAdded          // without a release
)

// wildcardTries is after how many refusals the names below a wildcard stop waiting for its certificate.
const wildcardTries = 2

// Hosts returns the names that need a certificate from a CA, sorted, and when an imported certificate changes that;
// zero for never.
func Hosts(v *state.View, now time.Time) (hosts []string, changes time.Time) {
	names, changes := wanted(v, now)
	return slices.Sorted(maps.Keys(names)), changes
}

// wanted returns the same names as Hosts: the domains of active releases, the addresses of their services, the
// domains that were added, and the name of the console. A name below a wildcard among them needs none of its own.
func wanted(v *state.View, now time.Time) (names map[string]origin, changes time.Time) {
	imported, changes := importedHosts(v, now)
	names = map[string]origin{}
	for a := range v.Apps() {
		r, ok := v.Release(a.Release)
		if !ok || a.Deleting {
			continue
		}
		need := func(host string, why origin) {
			if names[host] == 0 && v.Host(host).App == a.Name && !covers(imported, host) && !belowLocal(v, host) {
				names[host] = why
			}
		}
		for _, host := range state.HostsOf(r.Services) {
			need(host, inManifest)
		}
		for _, host := range Addresses(v, a.Name, r.Services) {
			need(host, isAddress)
			if parent := wildcardOf(host); names[host] == isAddress && names[parent] == 0 && takesWildcard(v, host, now) {
				names[parent] = isAddress
			}
		}
		for d := range v.AddedDomains(a.Name) {
			need(d.Host, wasAdded)
		}
	}
	for _, domain := range v.Rack().Domains() {
		host := v.Rack().Console + "." + domain
		if v.Rack().Console == "" || covers(imported, host) || belowLocal(v, host) {
			continue
		}
		names[host] = isAddress
		if takesWildcard(v, host, now) && names[wildcardOf(host)] == 0 {
			names[wildcardOf(host)] = isAddress
		}
	}
	maps.DeleteFunc(names, func(host string, _ origin) bool {
		return host != wildcardOf(host) && names[wildcardOf(host)] != 0 && wildcardServes(v, host, now)
	})
	return names, changes
}

// Addresses returns the names that an app has below the domain of the rack, if the rack requests certificates for them.
func Addresses(v *state.View, app api.AppName, services []api.ServiceSpec) (hosts []string) {
	if _, asks := v.Certifier(); !asks || v.Format() < state.FormatDomains || v.Rack().Domain == "" {
		return nil
	}
	for _, domain := range v.Rack().Domains() {
		hosts = append(hosts, addressesBelow(string(app)+"."+domain, services)...)
	}
	return hosts
}

// addressesBelow returns the addresses of services, and own, that of their app, if it leads to one of them.
func addressesBelow(own string, services []api.ServiceSpec) (hosts []string) {
	below := false
	var routed []*api.ServiceSpec
	for i := range services {
		if s := &services[i]; s.Routed() {
			hosts, routed = append(hosts, string(s.Name)+"."+own), append(routed, s)
			below = below || slices.ContainsFunc(s.Paths, func(p api.HostPath) bool { return p.Host == "" })
		}
	}
	if below || api.MainService(routed) != "" {
		hosts = append(hosts, own)
	}
	return hosts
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
