package releases

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"slipway/api"
	"slipway/manifest/links"
	"slipway/raftstore/state"
	"slipway/source/edit"
)

// A rollback changes the code and not the data. If the active release has resources or volumes that the earlier one
// lacks, the new release gets the earlier manifest with those entries added. Releases that are made from it, such as
// those for a changed variable, then have them too.
//
// Data goes out of use in only two cases: the earlier release has its own data in the same place, so that the rollback
// is the way back from a confirmed replacement, or it lacks the service that mounts a volume.

// CompileBack is Compile for a draft that goes back to the code of the release old.
func (mk *Maker) CompileBack(
	v *state.View, a *api.App, old *api.Release, d Draft, env map[string]string,
) (*api.Release, error) {
	d.repeats = old
	if kept, err := mk.keepingData(v, a, old, d, env); kept != nil || err != nil {
		return kept, err
	}
	return mk.Compile(d, env)
}

// keepingData compiles a draft with the manifest of old and the data that old lacks. It returns nil if old lacks none,
// or if its manifest cannot take it. In the latter case, the plan for the plain draft needs consent.
func (mk *Maker) keepingData(
	v *state.View, a *api.App, old *api.Release, d Draft, env map[string]string,
) (*api.Release, error) {
	if old.Build == "" {
		return nil, nil
	}
	earlier := *old
	earlier.EnvNames = slices.Collect(maps.Keys(env))
	data := dataToKeep(v, a, &earlier)
	if data.Empty() {
		return nil, nil
	}
	active, _ := v.Release(a.Release) // it has the data
	current, err := mk.Env(active)
	if err != nil {
		return nil, err
	}
	var r *api.Release
	if d.Manifest, err = edit.WithData(old.Manifest, active.Manifest, data); err == nil {
		r, err = mk.Compile(d, withNamedVariables(env, current, old.Manifest, d.Manifest))
	}
	if err != nil || !dataToKeep(v, a, r).Empty() {
		mk.cfg.Log.Info("earlier release cannot keep the current data", "app", a.Name, "release", old.ID, "err", err)
		return nil, nil
	}
	return r, nil
}

// withNamedVariables adds the current variables that only the added parts of a manifest name, such as a database's
// password.
func withNamedVariables(env, current map[string]string, before, after string) map[string]string {
	words := func(text string) []string {
		return strings.FieldsFunc(text, func(r rune) bool { return r != '_' && !unicode.In(r, unicode.L, unicode.N) })
	}
	all, known := map[string]string{}, words(before)
	maps.Copy(all, env)
	for _, name := range words(after) {
		if value, ok := current[name]; ok && !slices.Contains(known, name) {
			all[name] = value
		}
	}
	return all
}

// LastLive returns the release with which an app last ran a build; nil if that build was never live.
func LastLive(v *state.View, app api.AppName, build api.BuildID) *api.Release {
	for d := range v.Deployments(app) {
		if r, ok := v.Release(d.Release); ok && r.Build == build && !r.Stopped && d.Status == api.DeploySucceeded {
			return r
		}
	}
	return nil
}

// ReturnsToBuild reports whether deploying a build takes an app back to code that it ran before. That is how the Convox
// CLI rolls back.
func ReturnsToBuild(v *state.View, a *api.App, build api.BuildID) bool {
	return build != v.ActiveBuild(a) && LastLive(v, a.Name, build) != nil
}

// comparison compares the data of an app's active release with that of an earlier one.
type comparison struct {
	view        *state.View
	active, old *api.Release
	filled      map[placeOfData]bool
}

// dataToKeep returns what an earlier release lacks of the data that an app uses now.
func dataToKeep(v *state.View, a *api.App, old *api.Release) (data edit.Data) {
	active, ok := v.Release(a.Release)
	if !ok {
		return data
	}
	c := comparison{view: v, active: active, old: old, filled: filledPlaces(v.Volumes(a.Name))}
	for _, name := range c.resourcesWithData(active) {
		if c.lacksResource(name) {
			data.Resources = append(data.Resources, name)
		}
	}
	for i := range active.Services {
		if now := &active.Services[i]; now.Resource == "" && now.PoolerOf == "" {
			if then := c.earlierService(now); then != nil {
				data.Services = append(data.Services, c.serviceData(then, now, data.Resources))
			}
		}
	}
	return data
}

func placeOf(spec *api.ServiceSpec, volume api.Volume) placeOfData {
	directory, _, _ := strings.Cut(volume.Directory(0), "@")
	return placeOfData{spec.Home(), directory, volume.PerCopy}
}

// hasData reports whether a volume has data that a process can use. A rollback must not wait for a node that is lost.
func (c comparison) hasData(spec *api.ServiceSpec, volume api.Volume) bool {
	return volume.Kept() && c.filled[placeOf(spec, volume)] &&
		LossOf(c.view, api.ServiceKey{App: c.active.App, Service: spec.Home()}) == nil
}

func (c comparison) hasAnyData(spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(spec.Volumes, func(volume api.Volume) bool { return c.hasData(spec, volume) })
}

// resourcesWithData returns the resources of a release that have data, in the rack or at AWS.
func (c comparison) resourcesWithData(r *api.Release) []api.ResourceName {
	names := slices.Sorted(maps.Keys(r.Managed))
	for i := range r.Services {
		if spec := &r.Services[i]; spec.Resource != "" && c.hasAnyData(spec) {
			names = append(names, spec.ResourceName())
		}
	}
	return names
}

// lacksResource reports whether the earlier release has neither a resource, nor other data under the same variable.
func (c comparison) lacksResource(name api.ResourceName) bool {
	service := name.ServiceIn(c.active.Services)
	same := func(s api.ServiceSpec) bool {
		return s.Name == service || s.Resource != "" && s.ResourceName().Service() == name.Service()
	}
	if c.old.Managed[name] != nil || slices.ContainsFunc(c.old.Services, same) {
		return false
	}
	taken := linkedVariables(c.old, c.resourcesWithData(c.old))
	for _, variable := range c.old.EnvNames {
		if !slices.Contains(c.active.EnvNames, variable) { // such as the URL of a database outside the rack
			taken = append(taken, variable)
		}
	}
	own := append(linkedVariables(c.active, []api.ResourceName{name}), links.Prefix(string(name))+"_URL")
	return !slices.ContainsFunc(own, func(variable string) bool { return slices.Contains(taken, variable) })
}

// linksTo returns the links of a service to some resources.
func linksTo(spec *api.ServiceSpec, resources []api.ResourceName) []string {
	return slices.DeleteFunc(slices.Clone(spec.Resources), func(link string) bool {
		name, _ := links.Read(link)
		return !slices.ContainsFunc(resources, func(r api.ResourceName) bool {
			return r.Service() == api.ResourceName(name).Service()
		})
	})
}

// linkedVariables returns the variables in which the services of a release get the addresses of some resources.
func linkedVariables(r *api.Release, resources []api.ResourceName) (all []string) {
	for i := range r.Services {
		for _, link := range linksTo(&r.Services[i], resources) {
			_, names := links.Read(link)
			all = append(all, names[0])
		}
	}
	return all
}

// earlierService returns a service as the earlier release has it, perhaps under another name; nil if it does not.
func (c comparison) earlierService(now *api.ServiceSpec) *api.ServiceSpec {
	for _, name := range []api.ServiceName{now.DataName(), now.Name, api.ServiceName(now.RenamedFrom)} {
		for i := range c.old.Services {
			if then := &c.old.Services[i]; then.Resource == "" && (then.DataName() == name || then.Name == name) {
				return then
			}
		}
	}
	return nil
}

// serviceData returns what a service lacks in the earlier release. resources are those that the release gets.
func (c comparison) serviceData(then, now *api.ServiceSpec, resources []api.ResourceName) edit.ServiceData {
	data := edit.ServiceData{Name: then.Name, Now: now.Name, Links: linksTo(now, resources)}
	for _, volume := range c.view.AsUsed(c.active.App, now).Volumes {
		if mount, lacks := c.missingMount(then, now, volume); lacks {
			data.Volumes = append(data.Volumes, mount)
		}
	}
	if len(data.Volumes) == 0 || c.hasAnyData(then) {
		return data
	}
	data.Renamed = then.DataName() != now.DataName()
	data.Settings = [][]string{{"stateful"}, {"storage"}, {"deployment", "overlap"}}
	if max(then.Scale.Count, then.Scale.Max) > 1 && !now.Overlap && !now.Stateful() { // one writer for the volume
		data.Settings = append(data.Settings, []string{"scale"})
	}
	return data
}

// missingMount returns how a service of the earlier release has to mount a volume that it has now, and whether that is
// a change.
func (c comparison) missingMount(then, now *api.ServiceSpec, volume api.Volume) (api.Volume, bool) {
	if !c.hasData(now, volume) || volume.ReadOnly && volume.Seed != "" { // such files are part of the code
		return volume, false
	}
	place := placeOf(now, volume)
	for _, had := range then.Volumes {
		switch {
		case had.Kept() && placeOf(then, had) == place:
			volume.Path, volume.Sub, volume.ReadOnly = had.Path, had.Sub, had.ReadOnly
			return volume, volume.Shared && !had.Shared // other services may have joined it
		case had.Path == volume.Path && c.hasData(then, had):
			return volume, false
		}
	}
	for _, use := range volumeUses(c.old.Services) {
		if use.place == place && use.volume.Shared { // one manifest cannot have two names for a volume
			volume.RenamedTo = use.volume.ManifestName()
		}
	}
	return volume, true
}

// HeldWithKeptData returns the held manifest of an app with the data that a rollback has kept, so that the next build
// has it too. b is the build that the app runs.
func HeldWithKeptData(v *state.View, a *api.App, b *api.Build, held *api.Held) *api.Held {
	r, ok := Target(v, a)
	if !ok || held == nil || r.Build != b.ID || r.Manifest == b.Manifest || held.Manifest != b.Manifest {
		return held
	}
	kept, err := edit.Change(*held, api.ManifestChange{Kind: api.SetText, Text: r.Manifest})
	if err != nil { // the next deployment then needs consent
		return held
	}
	return &kept
}

// WithKeptData returns a build as an app runs it: with the data that a rollback has kept. Copies of it then have that
// data too.
func WithKeptData(v *state.View, a *api.App, b *api.Build) *api.Build {
	r, ok := Target(v, a)
	if !ok || r.Build != b.ID || r.Manifest == b.Manifest {
		return b
	}
	kept := *b
	kept.Manifest, kept.Places = r.Manifest, placesWithKept(b, r.Manifest, r)
	kept.Services = slices.Concat(b.Services, addedResources(b.Services, r))
	if b.Stored != nil {
		kept.Stored = v.StoredWithBuild(HeldWithKeptData(v, a, b, state.HeldAt(a, b)))
	}
	return &kept
}

// addedResources returns the resources of a release that are not among the services of a build.
func addedResources(built []api.ServiceSpec, r *api.Release) []api.ServiceSpec {
	return slices.DeleteFunc(slices.Clone(r.Services), func(now api.ServiceSpec) bool {
		return now.Resource == "" || !OutsideRack(built)(now.ResourceName()) ||
			slices.ContainsFunc(built, func(s api.ServiceSpec) bool { return s.Name == now.Name })
	})
}

// placesWithKept returns api.Build.Places for a manifest. If a rollback has added resources to the build's manifest,
// they stay where they are in the release r, which may be nil.
func placesWithKept(b *api.Build, manifest string, r *api.Release) map[api.ResourceName]api.Place {
	if r == nil || manifest == b.Manifest {
		return b.Places
	}
	places, built := map[api.ResourceName]api.Place{}, edit.ResourceTypes(b.Manifest)
	maps.Copy(places, b.Places)
	for key := range edit.ResourceTypes(manifest) {
		switch name := api.ResourceName(key); {
		case built[key] != "":
		case r.Managed[name] != nil:
			places[name] = api.PlaceAWS
		case !OutsideRack(r.Services)(name):
			places[name] = api.PlaceRack
		}
	}
	return places
}
