package releases

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// planStrays returns the SQLite databases and uploads that running copies have written outside their volumes, and that
// a deployment discards when it replaces those copies. The rack cannot know whether they matter, so it asks, but only
// once for each path.
func planStrays(v *state.View, plan *api.DeploymentPlan, next Candidate) (all []api.PlannedData) {
	app := next.Release.App
	held := steps.HoldsManifest(v, plan.From)
	for _, planned := range plan.Services {
		at := slices.IndexFunc(next.Release.Services, func(s api.ServiceSpec) bool { return s.Name == planned.Service })
		if planned.Action != api.PlanRestart && planned.ImageChange != api.ImageUnknown || at < 0 {
			continue
		}
		spec := &next.Release.Services[at]
		strays := slices.DeleteFunc(liveStrays(v, api.ServiceKey{App: app, Service: spec.Name}),
			func(s api.Stray) bool { return spec.Resource != "" || mounted(spec, s.Path) })
		for _, stray := range strays {
			d := api.PlannedData{Name: stray.Path + " of service " + string(spec.Name), Action: api.PlanDiscard,
				Home: spec.Name, Directory: stray.Path, Advice: steps.StrayAdvice(app, spec, strays, held)}
			if discardedBefore(v, app, d) {
				d.Action, d.Advice = api.PlanRemove, ""
			}
			all = append(all, d)
		}
	}
	return all
}

// liveStrays returns the strays of the running copies of a service, one for each path.
func liveStrays(v *state.View, key api.ServiceKey) (all []api.Stray) {
	byPath := map[string]api.Stray{}
	for p := range v.LiveOf(key) {
		for _, stray := range v.Seen(p).AllStrays() {
			byPath[stray.Path] = stray
		}
	}
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		all = append(all, byPath[path])
	}
	return all
}

// discardedBefore reports whether somebody has agreed to discard these files in an earlier deployment. Each later plan
// repeats them as removed, so the answer outlasts the record of that deployment.
func discardedBefore(v *state.View, app api.AppName, files api.PlannedData) bool {
	for d := range v.Deployments(app) {
		if d.Plan != nil && d.Status == api.DeploySucceeded && slices.ContainsFunc(d.Plan.Data, files.SameData) {
			return true
		}
	}
	return false
}
