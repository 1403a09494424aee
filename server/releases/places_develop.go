package releases

import (
	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/develop"
)

// slipway start creates nothing at AWS, because the rack never deletes anything there by itself. In an app that is only
// used for development, new resources run in the rack. In a deployed app they are refused: a resource stays where it
// was created, so the app's next deployment would find its new production database in the rack.

// startedFrom returns what the app of a build returns to, if the build is one of slipway start.
func startedFrom(o api.BuildOptions) (returnsTo string, ok bool) {
	returnsTo = o.Args[develop.Argument]
	return returnsTo, o.Development && returnsTo != ""
}

// wasDeployed reports whether an app returns to a release that was not built for development.
func wasDeployed(v *state.View, a *api.App, returnsTo string) bool {
	r, ok := v.Release(api.ReleaseID(returnsTo))
	if !ok || r.App != a.Name {
		return false
	}
	b, ok := v.Build(r.Build)
	return ok && !b.Options.Development
}

// checkNothingNewAtAWS refuses the manifest of a development session if the rack would create a resource at AWS for it.
func checkNothingNewAtAWS(v *state.View, a *api.App, m *manifest.Manifest, scratch bool) error {
	c, account := v.Cloud()
	if !account {
		return nil
	}
	for i := range m.Resources {
		r := &m.Resources[i]
		if r.Managed == "" || c.Holds(a, r.Name) != nil || r.RenamedFrom != "" && c.Holds(a, r.RenamedFrom) != nil {
			continue
		}
		instead := "work in a separate app: slipway start -a " + string(a.Name) + "-dev"
		if _, other := r.Places(); scratch || other == "" {
			instead = "use an existing one: slipway env set " + r.Variable() + "=... -a " + string(a.Name)
		}
		return api.Errorf(api.CodeConflict, "resource %s would be created at AWS, and slipway start creates nothing "+
			"there; create it with slipway deploy, or %s", r.Name, instead)
	}
	return nil
}
