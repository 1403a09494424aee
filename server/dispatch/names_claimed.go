package dispatch

import (
	"net/netip"

	"slipway/api"
	"slipway/internal/isolation"
	"slipway/internal/topdomain"
	"slipway/raftstore/state"
)

// nameClaims writes which short names mean a service although they end in a top-level domain; see api.ClaimKey.
func (d *sharedDocs) nameClaims(v *state.View) {
	if d.isolation == nil {
		return
	}
	claims := claimedNames(v, &d.isolation.current)
	for key := range d.claims {
		if !claims[key] {
			d.names.set(key, nil)
		}
	}
	present := []netip.AddrPort{netip.AddrPortFrom(netip.IPv4Unspecified(), 0)} // a name without a value is none
	for key := range claims {
		d.names.set(key, present)
	}
	d.claims = claims
}

// claimedNames returns the keys of all claims. A service hides a public name only from the apps of its own team that
// may call it. Its allow list alone is not enough, because any team could then choose whose lookups it takes over.
func claimedNames(v *state.View, policy *isolation.Policy) map[string]bool {
	claims := map[string]bool{}
	for a := range v.Apps() {
		if name := string(a.Name); !topdomain.Public(name) || topdomain.Busy(name) {
			continue
		}
		services := namedServices(v, a)
		for caller := range v.Apps() {
			if caller.Team != a.Team || keepsPublicNames(v, caller) {
				continue
			}
			for _, s := range services {
				if k := (api.ServiceKey{App: a.Name, Service: s.spec.Name}); policy.Refuses(caller.Name, k) == isolation.None {
					claims[api.ClaimKey(caller.Name, k)] = true
				}
			}
		}
	}
	return claims
}

// keepsPublicNames reports whether an app runs a build from before version 0.7, which may rely on such a public name.
func keepsPublicNames(v *state.View, a *api.App) bool {
	r, runs := v.Release(a.Release)
	if !runs {
		return v.Format() < state.FormatV07
	}
	b, known := v.Build(r.Build)
	return !known || b.Sequence == 0
}
