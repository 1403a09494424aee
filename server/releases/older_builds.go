package releases

import (
	"slices"

	"slipway/api"
	"slipway/manifest"
)

// An old build or release can lack something that its manifest asks for, because the rack did not support that key
// then. A migration cannot add it: that would take a new image, or start running something that nobody has deployed.

// dropUnbuiltInits removes the init containers whose image is not in the build.
func dropUnbuiltInits(specs, built []api.ServiceSpec) []api.ServiceSpec {
	for i := range specs {
		named := slices.ContainsFunc(built, func(s api.ServiceSpec) bool { return s.Name == api.InitImage(specs[i].Name) })
		if own := specs[i].InitContainer; own != nil && own.Image != "" && !named {
			specs[i].InitContainer = nil
		}
	}
	return specs
}

// idleTimers lists the timers of a manifest that its release does not have. runs are those that it has.
func idleTimers(m *manifest.Manifest, runs []api.Timer) (out []string) {
	for _, t := range m.Timers {
		if !slices.ContainsFunc(runs, func(r api.Timer) bool { return r.Name == t.Name }) {
			out = append(out,
				"timer "+string(t.Name)+" does not run yet: this release is older than the rack's support for timers; deploy again")
		}
	}
	return out
}
