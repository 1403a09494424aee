package releases

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// planStrays returns the SQLite databases and uploads that running copies have written outside their volumes, and that
// a deployment discards when it replaces or stops those copies. The rack cannot know whether they matter, so it asks,
// but only once for each path.
func planStrays(v *state.View, plan *api.DeploymentPlan, next Candidate) (all []api.PlannedData) {
	app := next.Release.App
	held := steps.HoldsManifest(v, plan.From)
	for _, planned := range plan.Services {
		spec := successorOf(next.Release, planned.Service)
		copies := RunningCopies(v, api.ServiceKey{App: app, Service: planned.Service})
		if spec == nil || spec.Resource != "" {
			continue
		}
		replaced := planned.Action == api.PlanRestart || planned.Action == api.PlanRemove ||
			planned.ImageChange == api.ImageUnknown
		if !replaced {
			copies = surplusCopies(copies, spec, steps.Wanted(v, app, spec).Count)
		}
		strays := straysOf(v, copies)
		unkept := slices.DeleteFunc(slices.Clone(strays), func(s api.Stray) bool { return mounted(spec, s.Path) })
		for _, stray := range strays {
			d := discardOf(spec.Name, stray)
			switch {
			case slices.Contains(unkept, stray):
				d.Advice = steps.StrayAdvice(app, spec, unkept, held)
			case overflowsVolume(v, copies, spec, stray):
				d.Name = stray.Path + " of some copies of service " + string(spec.Name)
				d.Advice = "a new volume takes the files of one node, and only one database with each name; " +
					"slipway status then says how to restore the others"
			default:
				continue
			}
			if discardedBefore(v, app, d) {
				d.Action, d.Advice = api.PlanRemove, ""
			}
			all = append(all, d)
		}
	}
	return all
}

// successorOf returns the service of a release that has a name, or was renamed from it; nil if there is none.
func successorOf(r *api.Release, name api.ServiceName) *api.ServiceSpec {
	var renamed *api.ServiceSpec
	for i := range r.Services {
		if spec := &r.Services[i]; spec.Name == name {
			return spec
		} else if api.ServiceName(spec.RenamedFrom) == name {
			renamed = spec
		}
	}
	return renamed
}

// overflowsVolume reports whether several copies have their own version of a stray, and one new volume is known to be
// unable to take all of them.
func overflowsVolume(v *state.View, copies []*api.Process, spec *api.ServiceSpec, stray api.Stray) bool {
	if _, _, kept := spec.VolumeAt(stray.Path); !kept || spec.Stateful() || spec.Agent {
		return false
	}
	writers := slices.DeleteFunc(slices.Clone(copies), func(p *api.Process) bool {
		return !v.Seen(p).WroteBelow(stray.Path)
	})
	return len(writers) > 1 && stray.SQLite ||
		slices.ContainsFunc(writers, func(p *api.Process) bool { return p.Node != writers[0].Node })
}

// straysOf returns the strays of some copies, one for each path.
func straysOf(v *state.View, copies []*api.Process) (all []api.Stray) {
	byPath := map[string]api.Stray{}
	for _, p := range copies {
		for _, stray := range v.Seen(p).AllStrays() {
			byPath[stray.Path] = stray
		}
	}
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		all = append(all, byPath[path])
	}
	return all
}

func discardOf(service api.ServiceName, stray api.Stray) api.PlannedData {
	return api.PlannedData{Name: stray.Path + " of service " + string(service), Action: api.PlanDiscard,
		Home: service, Directory: stray.Path}
}

// discardedBefore reports whether somebody has agreed to discard these files, for an earlier deployment or another
// command. Each later plan repeats them as removed, so the answer outlasts the record of that deployment.
func discardedBefore(v *state.View, app api.AppName, files api.PlannedData) bool {
	s, ok := v.Service(api.ServiceKey{App: app, Service: files.Home})
	if ok && slices.Contains(s.Discardable, files.Directory) {
		return true
	}
	for d := range v.Deployments(app) {
		if d.Plan != nil && d.Status == api.DeploySucceeded && slices.ContainsFunc(d.Plan.Data, files.SameData) {
			return true
		}
	}
	return false
}
