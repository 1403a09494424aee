package releases

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// protection is a setting that keeps clients away from a service.
type protection struct {
	// setting is its name in the changes of a plan, and name says what it is in plain words.
	setting, name string
	in            func(*api.ServiceSpec) bool
}

var protections = []protection{
	{"http", "the login", func(s *api.ServiceSpec) bool { return s.HTTP != nil && len(s.HTTP.Logins) > 0 }},
	{"http", "the forward authentication", hasForwardAuth},
	{"whitelist", "the list of allowed addresses", func(s *api.ServiceSpec) bool { return len(s.Whitelist) > 0 }},
	{"denylist", "the list of refused addresses", func(s *api.ServiceSpec) bool { return len(s.Denylist) > 0 }},
	{"networks", "the separate networks", func(s *api.ServiceSpec) bool { return len(s.Networks) > 0 }},
	{"isolated", "the isolation", func(s *api.ServiceSpec) bool { return s.Isolated }},
}

func hasForwardAuth(s *api.ServiceSpec) bool { return s.HTTP != nil && s.HTTP.ForwardAuth != nil }

// lostProtections returns the protections that a service has as old, and lacks as next.
func lostProtections(old, next *api.ServiceSpec) []protection {
	return slices.DeleteFunc(slices.Clone(protections), func(p protection) bool { return !p.in(old) || p.in(next) })
}

// Openings says how a release would open the services that an app runs to more clients, in words that follow "would".
func Openings(v *state.View, a *api.App, next *api.Release) (all []string) {
	for _, r := range runningReleases(v, a) {
		for i := range r.Services {
			old := &r.Services[i]
			spec := specNamed(next.Services, old.Name)
			if spec == nil {
				continue
			}
			for _, p := range lostProtections(old, spec) {
				all = append(all, fmt.Sprintf("remove %s of %s", p.name, old.Name))
			}
			if spec.Routed() && !old.Routed() {
				all = append(all, fmt.Sprintf("give %s a public URL", old.Name))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}
