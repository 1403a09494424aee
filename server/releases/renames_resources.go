package releases

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/values"
	"slipway/raftstore/state"
)

// A renamed resource keeps its service, and with it its process, address, password, version, backups and standbys. A
// build decides which service that is, because its images are stored by service.

// storedNames has the first names of renamed resources, as manifest.Options.StoredAs does.
type storedNames = map[api.ResourceName]api.ResourceName

// storedIn returns the first names of the renamed resources in a build or a release.
func storedIn(services []api.ServiceSpec) (stored storedNames) {
	for i := range services {
		if spec := &services[i]; spec.RenamedTo != "" {
			stored = values.With(stored, spec.RenamedTo, spec.Name.Resource())
		}
	}
	return stored
}

// storedFor returns the first names of the renamed resources in a new release, whose build may not exist yet.
func storedFor(v *state.View, r Draft, o manifest.Options) (storedNames, error) {
	if r.Built != nil {
		return storedIn(slices.Concat(r.Built, keptResources(v, r))), nil
	}
	o.SkipRequired = r.Lenient
	m, err := LoadRenamed(v, r.App, r.Manifest, o)
	if err != nil {
		return nil, err
	}
	return storedIn(m.Specs()), nil
}

// keptResources returns the running resources that a rollback has added to the manifest of a draft's build.
func keptResources(v *state.View, r Draft) []api.ServiceSpec {
	b, stored := v.Build(r.Build)
	active := activeRelease(v, r.App)
	if !stored || active == nil || b.Manifest == r.Manifest {
		return nil
	}
	return addedResources(r.Built, active)
}

// LoadRenamed loads a new manifest of an app so that its renamed resources keep their services.
func LoadRenamed(v *state.View, app api.AppName, text string, o manifest.Options) (*manifest.Manifest, error) {
	m, err := manifest.Load(text, o)
	if err != nil {
		return nil, err
	}
	return keepResources(v, app, m, text, o)
}

// keepResources is LoadRenamed for a manifest that was loaded from text without regard to renames.
func keepResources(
	v *state.View, app api.AppName, m *manifest.Manifest, text string, o manifest.Options,
) (_ *manifest.Manifest, err error) {
	for i := range m.Resources {
		if err := checkRenamedPlace(v, app, &m.Resources[i], o.Env); err != nil {
			return nil, err
		}
	}
	if o.StoredAs, err = historyOf(v, app).storedResources(m.Specs()); err != nil {
		return nil, err
	}
	if o.StoredAs == nil {
		return m, nil
	}
	return manifest.Load(text, o)
}

// checkRenamedPlace refuses a rename unless the rack runs the resource both before and after it.
func checkRenamedPlace(v *state.View, app api.AppName, r *manifest.Resource, env map[string]string) error {
	a, ok := v.App(app)
	if !ok || a.Release == "" || r.RenamedFrom == "" || lastService(v, a, r.Name) != r.Name.Service() {
		return nil
	}
	old, why := manifest.Resource{Name: r.RenamedFrom}, ""
	switch was := PlaceOf(v, a, old.Name); {
	case was == api.PlaceAWS, was != "" && r.Managed != "":
		why = "resources at AWS cannot be renamed; keep the old name and type"
	case was != "" && r.Service == nil && r.Given:
		why = "the variable " + r.Variable() + " would replace it; unset that variable first"
	case was != "" && r.Service == nil:
		why = "the rack runs no server for the type " + r.Type + "; keep the old name and type"
	case env[old.Variable()] != "" && !r.Given && PlaceOf(v, a, r.Name) == "" &&
		(r.Service == nil || len(r.Service.Spec.Aliases) == 0):
		why = "the app uses the URL in " + old.Variable() + " instead; unset that variable, or rename it to " + r.Variable()
	default:
		return nil
	}
	return api.Errorf(api.CodeConflict, "resource %s cannot be renamed to %s: %s", old.Name, r.Name, why)
}

// lastService returns the service that last ran the resource with a name.
func lastService(v *state.View, a *api.App, name api.ResourceName) api.ServiceName {
	return v.ResourceService(lastWith(v, a, name), name)
}

// resource is the lookup for resources that store data.
func (h history) resource(name string) (stored, from string) {
	service := api.ResourceName(name).Service()
	for _, spec := range h.services {
		if spec.Resource != "" && spec.Pinned() && spec.ResourceName().Service() == service {
			return string(spec.Name.Resource()), spec.RenamedFrom
		}
	}
	if h.recordOf(service) != nil {
		return name, ""
	}
	return "", ""
}

// storedResources decides which resources among some services keep the service of an earlier name.
func (h history) storedResources(services []api.ServiceSpec) (all storedNames, err error) {
	var unknown []unknownName
	owners := map[api.ServiceName]api.ResourceName{}
	for i := range services {
		spec := &services[i]
		if spec.Resource == "" {
			continue
		}
		name := spec.ResourceName()
		stored, known := storedName(h.resource, string(name), spec.RenamedFrom)
		service := api.ResourceName(stored).Service()
		if !known && spec.Pinned() {
			unknown = append(unknown, unknownName{"resource " + string(name), spec.RenamedFrom})
		}
		if owner := owners[service]; owner != "" && owner != name {
			return nil, nameReused("resources", string(owner), string(name))
		}
		owners[service] = name
		if service == name.Service() {
			continue
		}
		if err := h.checkTakesOver(spec, service); err != nil {
			return nil, err
		}
		all = values.With(all, name, service.Resource())
	}
	var unused []string
	for _, r := range h.records {
		if r.Serves() && owners[r.Service] == "" {
			unused = append(unused, "resource "+r.Name())
		}
	}
	return all, h.checkUnknown(unknown, unused)
}

// checkTakesOver returns why a resource cannot have the service of an earlier name.
func (h history) checkTakesOver(spec *api.ServiceSpec, service api.ServiceName) error {
	name := spec.ResourceName()
	stored, _ := h.resource(string(name))
	own := api.ResourceName(stored).Service()
	if r := h.recordOf(service); r != nil && r.Type() != spec.Resource && (own != service || !spec.Pinned()) {
		return api.Errorf(api.CodeConflict, "resource %s is a %s, and cannot keep the data of %s, which is a %s; "+
			"keep the type, or use a new name without renamedFrom to start empty", name, spec.Resource, r.Name(), r.Type())
	}
	if own == service || h.recordOf(own) == nil {
		return nil
	}
	return api.Errorf(api.CodeConflict, "resource %s cannot be renamed to %s, which was deployed already and has its own "+
		"data; to discard that data, deploy a manifest without %[2]s, run `slipway resources remove %[3]s -a %[4]s`, "+
		"and deploy again; to keep both, remove renamedFrom", spec.RenamedFrom, name, stored, h.app)
}

// AdoptResources adapts a build that was copied from another app, which may store its resources under other names,
// and have other default images.
func AdoptResources(v *state.View, b *api.Build) error {
	a, exists := v.App(b.App)
	for i := range b.Services {
		spec := &b.Services[i]
		if exists && spec.Resource != "" && PlaceOf(v, a, api.ResourceName(spec.RenamedFrom)) == api.PlaceAWS {
			return api.Errorf(api.CodeConflict, "app %s has resource %s at AWS, where it cannot be renamed; keep its name",
				b.App, spec.RenamedFrom)
		}
	}
	stored, err := historyOf(v, b.App).storedResources(b.Services)
	if err == nil {
		*b = *withStoredNames(b, stored)
		KeepOwnDefaults(v, b, b.Images)
	}
	return err
}

// WithManifestNames returns a build as it would be in an app that never renamed a resource.
func WithManifestNames(b *api.Build) *api.Build { return withStoredNames(b, nil) }

// withStoredNames returns a copy of a build in which the services and images of resources have these names.
func withStoredNames(b *api.Build, stored storedNames) *api.Build {
	out, moved := *b, map[api.ServiceName]api.ServiceName{}
	out.Services, out.Images = slices.Clone(b.Services), map[api.ServiceName]api.Image{}
	for i := range out.Services { // a pooler follows its database
		switch spec := &out.Services[i]; {
		case spec.Resource != "":
			name := spec.ResourceName()
			moved[spec.Name] = cmp.Or(stored[name], name).Service()
			spec.Name, spec.RenamedTo = moved[spec.Name], ""
			if stored[name] != "" {
				spec.RenamedTo = name
			}
		case moved[spec.PoolerOf] != "":
			spec.PoolerOf = moved[spec.PoolerOf]
			moved[spec.Name] = spec.PoolerOf.Pooler()
			spec.Name = spec.PoolerOf.Pooler()
		}
	}
	for name, image := range b.Images {
		out.Images[cmp.Or(moved[name], name)] = image
	}
	return &out
}

// AddRenamedImages makes the images of an archive available under the services of renamed resources.
func AddRenamedImages(services []api.ServiceSpec, images map[api.ServiceName]api.Image) {
	for name, first := range storedIn(services) {
		from, to := name.Service(), first.Service()
		if image, ok := images[from]; ok {
			images[to] = image
		}
		if image, ok := images[from.Pooler()]; ok {
			images[to.Pooler()] = image
		}
	}
}
