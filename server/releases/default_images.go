package releases

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/upstream"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// Default images change between versions of Slipway and differ between racks, but a resource whose manifest names no
// image keeps the tag that it has. That needs no record of its own, because builds, releases and backups name their
// images. Here, a default image is one with any tag of a type's usual repository.

// imageNames has the names of images by service, as manifest.Options.KeptDefaults does.
type imageNames = map[api.ServiceName]string

// withDefaultsOf returns a copy of names in which those services that have a default image keep it.
func withDefaultsOf(names imageNames, services []api.ServiceSpec) imageNames {
	all := imageNames{}
	maps.Copy(all, names)
	for i := range services {
		if spec := &services[i]; hasDefaultImage(spec) {
			all[spec.Name] = spec.Image
		}
	}
	return all
}

func hasDefaultImage(spec *api.ServiceSpec) bool {
	return (spec.Resource != "" || spec.PoolerOf != "") && upstream.RepositoryOf(spec.Image) != ""
}

// KeptDefaults returns the default images of the resources and poolers that an app runs, and of the removed resources
// whose data it keeps. A new clone or preview has those of its origin, whose data it may get.
func KeptDefaults(v *state.View, app api.AppName) map[api.ServiceName]string {
	kept := imageNames{}
	a, ok := v.App(app)
	if !ok {
		return kept
	}
	deployed := deployedReleases(v, app)
	for i, r := range deployed {
		if i > 0 && r.ID != a.Release {
			continue
		}
		for k := range r.Services {
			if spec := &r.Services[k]; spec.Resource != "" || spec.PoolerOf != "" {
				kept[spec.Name] = lastDefault(deployed, spec.Name)
			}
		}
	}
	for _, record := range v.Volumes(app) {
		if _, runs := kept[record.Service]; !runs && record.Resource != "" {
			kept[record.Service] = cmp.Or(lastDefault(deployed, record.Service), defaultOfData(v, record))
		}
		if record.Version.Replaces(kept[record.Service]) && upstream.DefaultOf(record.Version.Image) != "" {
			kept[record.Service] = record.Version.Image // it was upgraded to a later default
		}
	}
	return kept
}

// lastDefault returns the default image of a service in the first of some releases that gives it one; "" for none.
func lastDefault(releases []*api.Release, service api.ServiceName) string {
	for _, r := range releases {
		for i := range r.Services {
			if spec := &r.Services[i]; spec.Name == service && hasDefaultImage(spec) {
				return spec.Image
			}
		}
	}
	return ""
}

// defaultOfData returns the default image for the data of a removed resource that no deployment remembers. If nothing
// else does either, it is the one that such a resource has always got. A server refuses data of a newer version.
func defaultOfData(v *state.View, record *api.VolumeRecord) string {
	if record.Version != nil {
		return record.Version.Image
	}
	if image := lastDefault(slices.Collect(v.Releases(record.App)), record.Service); image != "" {
		return image
	}
	for _, b := range v.Backups(record.App, record.Service) {
		if b.Image != "" {
			return b.Image
		}
	}
	return upstream.FirstDefault(engines.Of(record.Resource).Image)
}

// leftToRack iterates over the resources and poolers of a build whose images are defaults that its manifest does not
// name. With each, it yields the name of its service in an app that never renamed a resource.
func leftToRack(b *api.Build) iter.Seq2[*api.ServiceSpec, api.ServiceName] {
	return func(yield func(*api.ServiceSpec, api.ServiceName) bool) {
		left, plain := manifest.LeavesImages(b.Manifest), WithManifestNames(b).Services
		for i := range b.Services {
			if spec := &b.Services[i]; hasDefaultImage(spec) && left[plain[i].Name] && !yield(spec, plain[i].Name) {
				return
			}
		}
	}
}

// DefaultImages returns the names of the default images in a build, for its archive. The image with the client
// programs of a resource at AWS becomes its server if it moves into the rack.
func DefaultImages(b *api.Build) map[api.ServiceName]string {
	names := withDefaultsOf(nil, b.Services)
	for i := range b.Services {
		spec := &b.Services[i]
		if own, isClient := strings.CutSuffix(string(spec.Name), api.ClientImage); isClient {
			names[api.ServiceName(own)] = spec.Image
		}
	}
	return names
}

// NameImportedDefaults gives the resources and poolers of an imported build the names of the images that came with it.
// names is the result of DefaultImages at the export. Up to version 0.5, archives had none.
func NameImportedDefaults(b *api.Build, images map[api.ServiceName]api.Image, names map[api.ServiceName]string) {
	for spec, plain := range leftToRack(b) {
		repository, name := upstream.RepositoryOf(spec.Image), cmp.Or(names[plain], names[spec.Name])
		if names == nil {
			name = upstream.FirstDefault(repository)
		}
		if images[spec.Name].Digest != "" && upstream.RepositoryOf(name) == repository {
			spec.Image = name
		}
	}
}

// KeepOwnDefaults changes a build that came from elsewhere, and its images, so that the app's resources and poolers
// keep their own default images. A pooler takes the current default if the build brings it.
func KeepOwnDefaults(v *state.View, b *api.Build, images map[api.ServiceName]api.Image) {
	a, ok := v.App(b.App)
	if !ok || len(deployedTo(v, a)) == 0 && len(v.Volumes(a.Name)) == 0 { // a new clone takes what it is given
		return
	}
	kept := KeptDefaults(v, a.Name)
	for spec := range leftToRack(b) {
		own := kept[spec.Name]
		updatesPooler := spec.Image == upstream.DefaultImage(upstream.Pooler) && images[spec.Name].Digest != ""
		if own == spec.Image || updatesPooler || upstream.RepositoryOf(own) != upstream.RepositoryOf(spec.Image) {
			continue
		}
		if image := imageCalled(v, a, spec.Name, own); image.Digest != "" {
			spec.Image, images[spec.Name] = own, image
		} else if spec.Resource != "" { // the deployment pulls it
			spec.Image = own
			delete(images, spec.Name)
		}
	}
}

// imageCalled returns the image with a name that an app has last deployed for a service, if it still has that image.
func imageCalled(v *state.View, a *api.App, service api.ServiceName, name string) api.Image {
	for _, r := range deployedTo(v, a) {
		if spec, ok := v.Spec(r.ID, service); ok && spec.Image == name && Images(v, r)[service].Digest != "" {
			return Images(v, r)[service]
		}
	}
	return api.Image{}
}

// EndsOfSupport describes each resource and pooler of an app that gets no more security fixes, and the next step.
func EndsOfSupport(v *state.View, a *api.App) (notes []string) {
	r, ok := v.Release(a.Release)
	if !ok {
		return nil
	}
	const ended = "runs %s, which has had no security fixes since %s."
	for i := range r.Services {
		spec := &r.Services[i]
		if spec.Resource == "" && spec.PoolerOf == "" {
			continue
		}
		image := v.VersionIn(r.ID, spec.Name).Image
		end, ok := upstream.EndOf(image)
		if !ok {
			continue
		}
		if database, pools := v.Spec(r.ID, spec.PoolerOf); pools {
			notes = append(notes, fmt.Sprintf("The pooler of resource %s "+ended+" %s", database.ResourceName(), image,
				end.Since, poolerAdvice(v, r, spec)))
			continue
		}
		notes = append(notes, fmt.Sprintf("Resource %s "+ended+" To upgrade it, run: slipway resources upgrade %[1]s "+
			"--image %[4]s -a %[5]s", spec.ResourceName(), image, end.Since, upstream.DefaultImage(end.Repository), a.Name))
	}
	return notes
}

// poolerAdvice says how the pooler of a release gets the default image.
func poolerAdvice(v *state.View, r *api.Release, pooler *api.ServiceSpec) string {
	current := upstream.DefaultImage(upstream.Pooler)
	database, _ := v.Spec(r.ID, pooler.PoolerOf) // the caller has found it
	if !manifest.LeavesImages(r.Manifest)[database.ResourceName().Service().Pooler()] || mirrorsDockerHub(v) {
		return fmt.Sprintf("To update it, set `poolerImage: %s` in the resource's options and deploy.", current)
	}
	return fmt.Sprintf("The app's next deployment updates it. If you push images to the rack, push %s first.", current)
}
