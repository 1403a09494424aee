package releases

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/stops"
	"slipway/source/edit"
)

// downtime says why a service is unavailable while its processes are replaced; "" if it stays available. It asks the
// rules that the rollout follows.
func downtime(v *state.View, live *api.Release, spec *api.ServiceSpec) string {
	old, ok := v.Spec(live.ID, spec.Name)
	if !ok || live.Stopped || steps.Wanted(v, live.App, old).Count == 0 {
		return ""
	}
	n := steps.Wanted(v, live.App, spec).Count
	allowance := stops.AllowanceOf(v.AsUsed(live.App, spec), n)
	switch {
	case n > 0 && slices.ContainsFunc(spec.Gains(old), func(volume api.Volume) bool { return !volume.Inherited }):
		return "the old copies stop before new ones start, so that the new volume gets their files"
	case n == 0 || spec.Agent, !old.Singleton && (allowance.Surge > 0 || allowance.Missing < n):
		return ""
	case steps.Switches(v, api.ServiceKey{App: live.App, Service: spec.Name}, spec):
		return ""
	case spec.Resource != "":
		return "unavailable while it restarts"
	case old.Singleton || spec.Singleton:
		return "the old copy stops before the new one starts, because the service is a singleton"
	case spec.GuardsVolume() || spec.Stateful():
		return "the old copy stops before the new one starts, because both need the same volume"
	}
	return "the old copies stop before new ones start, because deployment.minimum and deployment.maximum ask for that"
}

// crossedMigration returns the before-promote hooks that have run since the app last had the build that a rollback
// returns to; nil if there are none.
func crossedMigration(v *state.View, back *api.Release) *api.PlannedMigration {
	var crossed []*api.Release // newest first
	for d := range v.Deployments(back.App) {
		r, ok := v.Release(d.Release)
		if !ok || builtEarlier(v, r, back) {
			continue
		}
		if r.Build == back.Build && d.Status == api.DeploySucceeded {
			break
		}
		if ranHooks(v, d, r) && migratesDifferently(v, r, back) {
			crossed = append(slices.DeleteFunc(crossed, func(later *api.Release) bool { return later.Build == r.Build }), r)
		}
	}
	if len(crossed) == 0 {
		return nil
	}
	first := crossed[len(crossed)-1]
	return &api.PlannedMigration{
		App: back.App, Release: first.Number, Later: len(crossed) - 1, Restorable: restorableBefore(v, first, back),
	}
}

// ranHooks reports whether the before-promote hooks of a deployment have run to their end. Hooked alone does not tell,
// because a rollback sets it too. A plan from version 0.5 has no hooks, so other records have to.
func ranHooks(v *state.View, d *api.Deployment, r *api.Release) bool {
	planned := func(h api.PlannedHook) bool {
		return h.Hook == api.HookBefore && h.Action != api.PlanRemove && !h.Skipped
	}
	recorded := func(spec api.ServiceSpec) bool {
		_, ok := v.HookRun(d.ID, api.ServiceKey{App: d.App, Service: spec.Name}, api.HookBefore)
		return ok
	}
	return d.Hooked && (d.Plan != nil && slices.ContainsFunc(d.Plan.Hooks, planned) || !d.Marking.IsZero() ||
		slices.ContainsFunc(r.Services, recorded))
}

// migratesDifferently reports whether a release has a before-promote hook that another lacks, or has with another
// command or image. A release that only changes settings repeats the migrations that have run already.
func migratesDifferently(v *state.View, r, other *api.Release) bool {
	values, otherValues := edit.ValuesOf(r.Manifest), edit.ValuesOf(other.Manifest)
	return slices.ContainsFunc(r.Services, func(spec api.ServiceSpec) bool {
		keys := hookKeys(api.PlannedHook{Service: spec.Name, Hook: api.HookBefore})
		return slices.Contains(spec.Hooks, api.HookBefore) &&
			(!values.Same(otherValues, keys...) || Images(v, r)[spec.Name].Digest != Images(v, other)[spec.Name].Digest)
	})
}

// brokenInRehearsal returns the services of the active release that failed on the new schema when the hooks of a
// candidate were last rehearsed. Without this, promoting the release again without a rehearsal would need no consent.
func brokenInRehearsal(v *state.View, active *api.Release, next Candidate) []api.ServiceName {
	if next.Unbuilt {
		return nil
	}
	for d := range v.Deployments(active.App) {
		tried, ok := v.Release(d.Release)
		before, known := v.Release(d.Previous)
		switch {
		case !ok || !known:
		case before.Build != active.Build || d.Hooked && len(d.Rehearsal.Broken()) > 0: // or the migration has run since
			return nil
		case d.Rehearsal != nil && len(d.Rehearsal.Old) > 0 && sameMigrations(v, tried, next):
			return d.Rehearsal.Broken()
		}
	}
	return nil
}

// sameMigrations reports whether a candidate runs all the before-promote hooks of a release, in the same images.
func sameMigrations(v *state.View, r *api.Release, next Candidate) bool {
	values, nextValues := edit.ValuesOf(r.Manifest), edit.ValuesOf(next.Release.Manifest)
	return !slices.ContainsFunc(r.Services, func(spec api.ServiceSpec) bool {
		keys := hookKeys(api.PlannedHook{Service: spec.Name, Hook: api.HookBefore})
		return slices.Contains(spec.Hooks, api.HookBefore) &&
			(!values.Same(nextValues, keys...) || Images(v, r)[spec.Name].Digest != next.digests(v, &spec)[0])
	})
}

// restorableBefore returns the databases of back that can be restored to the moment before a release's migration. One
// whose data has been replaced since then may have been restored already.
func restorableBefore(v *state.View, r, back *api.Release) (names []api.ResourceName) {
	for i := range back.Services {
		spec := &back.Services[i]
		for _, record := range v.VolumesOf(api.ServiceKey{App: r.App, Service: spec.Name}) {
			if a := record.Archive; a != nil && slices.ContainsFunc(a.Marks, func(m api.Mark) bool {
				return m.Release == r.ID && m.At.After(a.Replaced) && isInWindow(a, m)
			}) {
				names = append(names, spec.ResourceName())
				break
			}
		}
	}
	return names
}

// isInWindow reports whether an archive reaches back to a restore point. The end of the newest window does not count,
// because the record of it lags behind.
func isInWindow(a *api.Archive, m api.Mark) bool {
	for i, w := range a.Windows {
		if !m.At.Before(w.From) && (i == len(a.Windows)-1 || !m.At.After(w.To)) {
			return true
		}
	}
	return false
}
