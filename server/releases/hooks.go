package releases

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// HasHooks reports whether any service of a release has a hook.
func HasHooks(r *api.Release) bool {
	return slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return len(s.Hooks) > 0 })
}

// SkipsHooks reports whether a release is deployed without its before-promote hooks. That is so if its build has been
// live, and a later build has migrated the data since: many tools refuse a schema that their code does not know. Other
// changes of variables run the hooks, because they may lead to another database.
func SkipsHooks(v *state.View, r *api.Release) bool {
	if r.SkipsHooks || !HasHooks(r) {
		return r.SkipsHooks
	}
	active := activeRelease(v, r.App)
	if (active == nil || active.Build != r.Build) && LastLive(v, r.App, r.Build) == nil {
		return false
	}
	for d := range v.Deployments(r.App) {
		other, ok := v.Release(d.Release)
		switch {
		case !ok:
		case other.Build == r.Build && other.SkipsHooks: // the record of the migration may be gone by now
			return true
		case !ranHooks(v, d, other):
		case other.Build == r.Build:
			return false
		case !builtEarlier(v, other, r) && migratesDifferently(v, other, r):
			return true
		}
	}
	return false
}
