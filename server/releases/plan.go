package releases

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// Candidate is a release that is about to be deployed. It need not be stored yet.
type Candidate struct {
	Release *api.Release
	// Images are the images of its build; nil means those that are stored with the build.
	Images map[api.ServiceName]api.Image
	// Unbuilt means that its images are not known yet.
	Unbuilt bool
	// Build is its build; nil means the one that is stored.
	Build *api.Build
	// Back means that the app returns to an earlier release, so that no before-promote hook runs.
	Back bool
	// Volumes are the records of a deleted app that comes back.
	Volumes []*api.VolumeRecord
	// switches are the answers of its databases; see Maker.WithSwitches.
	switches []api.PlannedSwitch
}

// build returns the build of a candidate, which is empty if the rack no longer has it.
func (c Candidate) build(v *state.View) *api.Build {
	stored, _ := v.Build(c.Release.Build)
	return cmp.Or(c.Build, stored, &api.Build{})
}

// Plan returns what deploying a candidate now would do to its app. It is a pure function.
//
// If another deployment is in progress, the app runs parts of two releases, and the plan covers both.
func Plan(v *state.View, next Candidate) *api.DeploymentPlan {
	plan := &api.DeploymentPlan{Switches: next.switches}
	var running []*api.Release
	if a, ok := v.App(next.Release.App); ok {
		plan.From = a.Release
		running = runningReleases(v, a)
	}
	for i := range next.Release.Services {
		plan.Services = append(plan.Services, planService(v, running, next, &next.Release.Services[i]))
	}
	for _, r := range running {
		for i := range r.Services {
			spec := &r.Services[i]
			if !slices.ContainsFunc(plan.Services, func(s api.PlannedService) bool { return s.Service == spec.Name }) {
				plan.Services = append(plan.Services,
					api.PlannedService{Service: spec.Name, RenamedTo: spec.RenamedTo, Action: api.PlanRemove})
			}
		}
	}
	plan.Data = planData(slices.Concat(v.Volumes(next.Release.App), next.Volumes),
		asUsed(v, running, next.Release), next.Release)
	if active, ok := v.Release(plan.From); ok && len(publicServices(next.Release)) == 0 {
		plan.Offline = publicServices(active)
	}
	planCommands(v, plan, running, next)
	if next.Back && slices.ContainsFunc(running, func(r *api.Release) bool { return r.Build != next.Release.Build }) {
		plan.Migration = crossedMigration(v, next.Release)
	}
	if active, ok := v.Release(plan.From); ok && !next.Back && v.Format() >= state.FormatV07 {
		plan.Breaks = brokenInRehearsal(v, active, next)
		if LastLive(v, active.App, next.Release.Build) == nil {
			plan.Dropped = next.build(v).Dropped
		}
		if a, _ := v.App(active.App); !ReturnsToBuild(v, a, next.Release.Build) {
			plan.Data = append(plan.Data, planStrays(v, plan, next)...)
		}
	}
	return plan
}

// runningReleases returns the active release of an app, and then the one that it is moving to.
func runningReleases(v *state.View, a *api.App) (running []*api.Release) {
	for _, id := range slices.Compact([]api.ReleaseID{a.Release, v.TargetRelease(a)}) {
		if r, ok := v.Release(id); ok {
			running = append(running, r)
		}
	}
	return running
}

// publicServices returns the services that clients outside the rack can reach. A database with a published port does
// not count, because it does not keep a site online.
func publicServices(r *api.Release) (names []api.ServiceName) {
	for i := range r.Services {
		if s := &r.Services[i]; s.Resource == "" && (s.Routed() || len(s.Balancers)+len(s.HostPorts) > 0) {
			names = append(names, s.Name)
		}
	}
	return names
}

func planService(v *state.View, running []*api.Release, next Candidate, spec *api.ServiceSpec) api.PlannedService {
	planned := api.PlannedService{Service: spec.Name, RenamedTo: spec.RenamedTo, Action: api.PlanStop}
	if next.Release.Stopped {
		return planned
	}
	planned.Unconfirmed = unconfirmed(v, running, next, spec)
	runs, restarts := false, false
	for _, r := range running {
		old, ok := v.Spec(r.ID, spec.Name)
		if !ok {
			continue
		}
		planned.ImageChange = cmp.Or(planned.ImageChange, imageChange(v, r, old, next, spec))
		if r.Stopped {
			continue
		}
		runs = true
		restarts = restarts || !state.SameProcessSettings(old, spec)
		planned.Changes = append(planned.Changes, changedSettings(old, spec)...)
		if r.ServiceDigests[spec.Name] != next.Release.ServiceDigests[spec.Name] {
			restarts = true
			planned.Changes = append(planned.Changes, "variables or command")
		}
	}
	planned.Changes = slices.Compact(slices.Sorted(slices.Values(planned.Changes)))
	if planned.ImageChange != "" {
		planned.Image = spec.Image
		restarts = restarts || planned.ImageChange != api.ImageUnknown
		if !next.Unbuilt {
			planned.Digest = next.digests(v, spec)[0]
		}
	}
	switch {
	case !runs:
		planned.Action = api.PlanStart
	case restarts:
		planned.Action, planned.Downtime = api.PlanRestart, downtime(v, running[0], spec)
	case len(planned.Changes) > 0:
		planned.Action = api.PlanUpdate
	default:
		planned.Action = api.PlanKeep
	}
	return planned
}

// unconfirmed reports whether a deployment brings a build in which only a mirror vouched for an image of a service.
func unconfirmed(v *state.View, running []*api.Release, next Candidate, spec *api.ServiceSpec) bool {
	if next.Unbuilt || !next.build(v).Unconfirmed() || len(running) > 0 && running[0].Build == next.Release.Build {
		return false
	}
	if next.build(v).Options.KeepImages && len(running) > 0 &&
		Images(v, running[0])[spec.Name].Digest == next.digests(v, spec)[0] {
		return false // the build was not asked for a current image
	}
	return slices.ContainsFunc(next.build(v).Pulls, func(p api.Pull) bool {
		if !p.Unconfirmed {
			return false
		}
		digests := next.digests(v, spec)
		return slices.Contains(digests[:], p.Image.Digest)
	})
}

// changedSettings names the settings that differ, except for the image and the variables. It says which of these
// changes remove a protection.
func changedSettings(old, spec *api.ServiceSpec) (names []string) {
	for _, diff := range DiffServices([]api.ServiceSpec{*old}, []api.ServiceSpec{*spec}) {
		for _, field := range diff.Fields {
			name, _, _ := strings.Cut(field.Name, ".")
			if !slices.Contains([]string{"image", "build", "platforms", "environment"}, name) {
				names = append(names, strings.ReplaceAll(name, "_", " "))
			}
		}
	}
	for _, p := range lostProtections(old, spec) {
		names = slices.DeleteFunc(names, func(name string) bool { return name == p.setting })
		names = append(names, p.setting+" (removes "+p.name+")")
	}
	return names
}

// digests returns the digests of a service's image, and of its init container's image.
func (c Candidate) digests(v *state.View, spec *api.ServiceSpec) [2]string {
	if upgraded := v.Upgraded(c.Release.App, spec); upgraded != nil {
		return [2]string{v.ImageOf(*upgraded, spec.Name).Digest}
	}
	if c.Images == nil {
		c.Images = Images(v, c.Release)
	}
	if spec.Resource != "" && c.Images[spec.Name].Digest == "" { // it keeps its image, as in PinResourceImages
		if before, then := lastDeployed(v, c.Release.App, spec.Name); before != nil && then.Image == spec.Image {
			return [2]string{Images(v, before)[spec.Name].Digest}
		}
	}
	return [2]string{c.Images[spec.Name].Digest, c.Images[api.InitImage(spec.Name)].Digest}
}

// imageChange says why a service that runs as old in release r gets another image; "" if it does not.
func imageChange(
	v *state.View, r *api.Release, old *api.ServiceSpec, next Candidate, spec *api.ServiceSpec,
) api.ImageChange {
	before, after := Candidate{Release: r}.digests(v, old), next.digests(v, spec)
	switch {
	case next.Unbuilt && old.Image == spec.Image:
		if spec.Resource != "" || strings.Contains(spec.Image, "@") { // pinned by the rack, or by the manifest
			return ""
		}
		return api.ImageUnknown
	case !next.Unbuilt && before == after:
		return ""
	case spec.Image == "" && !builtEarlier(v, next.Release, r) && followsBase(v, r, next.Release):
		return api.ImageRebased
	case spec.Image == "" || spec.Image == api.BoxImage || !next.Unbuilt && before[0] == after[0]:
		return api.ImageBuilt
	case old.Image != spec.Image || builtEarlier(v, next.Release, r):
		return api.ImageReplaced
	}
	return api.ImageFollowed
}

// followsBase reports whether the builds of two releases got different base images for the same name.
func followsBase(v *state.View, before, next *api.Release) bool {
	old, ok := v.Build(before.Build)
	b, stored := v.Build(next.Build)
	if !ok || !stored {
		return false
	}
	return slices.ContainsFunc(old.Pulls, func(was api.Pull) bool {
		runsIt := func(s api.ServiceSpec) bool { return s.Image != "" && old.Images[s.Name].Digest == was.Image.Digest }
		moved := func(now api.Pull) bool { return now.Name == was.Name && now.Image.Digest != was.Image.Digest }
		return slices.ContainsFunc(b.Pulls, moved) && !slices.ContainsFunc(old.Services, runsIt)
	})
}

func builtEarlier(v *state.View, r, than *api.Release) bool {
	first, stored := v.Build(r.Build)
	second, ok := v.Build(than.Build)
	return stored && ok && first.Precedes(second)
}

var dataActions = map[DataFate]api.PlanAction{
	DataLeft: api.PlanDetach, DataReturns: api.PlanReattach, DataCarried: api.PlanCarry, DataEmpty: api.PlanCreate,
}

func planData(records []*api.VolumeRecord, running []*api.Release, next *api.Release) (all []api.PlannedData) {
	if len(running) == 0 {
		running = []*api.Release{{}}
	}
	for i, r := range running {
		for _, data := range append(dataInRack(records, r, next), dataAtAWS(r, next)...) {
			if data.Action == api.PlanDetach {
				data.Release = r.ID
			}
			if (i == 0 || data.Action == api.PlanDetach) && !slices.ContainsFunc(all, func(d api.PlannedData) bool {
				return d.Action == data.Action && d.SameData(data)
			}) {
				all = append(all, data)
			}
		}
	}
	for i, data := range all {
		if data.Action == api.PlanCreate && getsOldFiles(running[0], next, data) {
			all[i].Advice = "starts with the files that the app has at its path"
		}
	}
	return append(all, unmounted(filledPlaces(records), running[0], next)...)
}

// getsOldFiles reports whether a new volume is mounted where a running service has had none.
func getsOldFiles(before, next *api.Release, data api.PlannedData) bool {
	return slices.ContainsFunc(next.Services, func(spec api.ServiceSpec) bool {
		return slices.ContainsFunc(before.Services, func(old api.ServiceSpec) bool {
			return old.Name == spec.Name && slices.ContainsFunc(spec.Gains(&old), func(v api.Volume) bool {
				place := placeOf(&spec, v)
				return place.home == data.Home && place.directory == data.Directory
			})
		})
	})
}

// unmounted returns the shared volumes that a service writes to now and no longer mounts, while others still do. Files
// that it goes on writing at that path would be lost.
func unmounted(filled map[placeOfData]bool, before, next *api.Release) (all []api.PlannedData) {
	inUse := volumeUses(next.Services)
	for i := range before.Services {
		old := &before.Services[i]
		at := slices.IndexFunc(next.Services, func(s api.ServiceSpec) bool {
			return s.Name == old.Name || s.DataName() == old.DataName()
		})
		for _, use := range volumeUses(before.Services[i : i+1]) {
			if at >= 0 && !use.volume.ReadOnly && filled[use.place] && slices.ContainsFunc(inUse, use.samePlace) &&
				!slices.ContainsFunc(volumeUses(next.Services[at:at+1]), use.samePlace) {
				all = append(all, api.PlannedData{
					Name: use.name() + " from service " + string(old.Name), Action: api.PlanUnmount,
					Home: use.place.home, Directory: use.place.directory,
				})
			}
		}
	}
	return all
}

func dataInRack(records []*api.VolumeRecord, before, next *api.Release) (all []api.PlannedData) {
	for _, c := range DataChanges(records, before.Services, next.Services) {
		data := api.PlannedData{
			Name: c.Name, Was: c.From, Action: dataActions[c.Fate], Home: c.Home, Directory: c.Directory, Advice: c.Advice,
		}
		// CheckPlaces lets a resource change places only together with its data.
		_, wasAtAWS := before.Managed[c.Service.Resource()]
		_, isAtAWS := next.Managed[c.Service.Resource()]
		switch {
		case c.Resource != "" && isAtAWS && c.Fate == DataLeft:
			data = api.PlannedData{Name: c.Name + " at AWS", Was: c.Name, Action: api.PlanCarry, Managed: c.Service.Resource()}
		case c.Resource != "" && wasAtAWS && !isAtAWS:
			data.Action, data.Was = api.PlanCarry, c.Name+" at AWS"
		}
		all = append(all, data)
	}
	return all
}

// dataAtAWS returns the resources at AWS that go out of use.
func dataAtAWS(before, next *api.Release) (all []api.PlannedData) {
	for _, name := range slices.Sorted(maps.Keys(before.Managed)) {
		if !next.HasResource(name) {
			all = append(all,
				api.PlannedData{Name: "resource " + string(name) + " at AWS", Action: api.PlanDetach, Managed: name})
		}
	}
	return all
}
