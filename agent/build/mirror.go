package build

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/upstream"
)

// mirror returns the image that some services name, in the app's repository and for the platforms of the rack.
func (b *Builder) mirror(ctx context.Context, job *Job, services []api.ServiceName) (api.Image, error) {
	image := job.service(services[0]).Image
	if image == api.BoxImage {
		return b.box(ctx, job)
	}
	out, err := job.puller.forServices(ctx, services)
	if err == nil {
		return out, nil
	}
	explained := mirrorError(ctx, fmt.Sprintf("image %.300q", image), err)
	if isRegistryError(err) {
		if advice := job.puller.adviseHeldImage(ctx, job.service(services[0])); advice != "" {
			return out, api.Errorf(api.CodeOf(explained), "%w. %s", explained, advice)
		}
	}
	return out, explained
}

// adviseHeldImage says how a resource whose default image cannot be pulled can use one that was pushed to the rack. It
// returns "" for other services, and if the rack has no such image.
func (p *puller) adviseHeldImage(ctx context.Context, spec *api.ServiceSpec) string {
	e := engines.Of(spec.Resource)
	if spec.Image != e.Image+":"+e.Version || p.job.Build.Options.OnlyImages() {
		return ""
	}
	repository, _, _ := api.SharedName(spec.Image)                       // a default has a valid name
	tags, _ := remote.List(rackRepository(repository), p.atRack(ctx)...) // without them, there is no advice
	tag := upstream.NewestTag(tags)
	if tag == "" {
		return ""
	}
	command := fmt.Sprintf("slipway resources add %s --version %s", e.Type, tag)
	if name := spec.ResourceName(); name != e.DefaultName {
		command += " --name " + string(name)
	}
	return fmt.Sprintf("The rack holds %s:%s. To use it for a new resource, run `%s -a %s`, or write "+
		"`version: %[2]q` in the resource's options in your manifest", e.Image, tag, command, p.job.App)
}

// forServices pulls the image of services that have the same image name, logins and kept image.
func (p *puller) forServices(ctx context.Context, services []api.ServiceName) (api.Image, error) {
	started := time.Now()
	if kept, err := p.keep(ctx, p.job.service(services[0])); kept.Digest != "" || err != nil {
		return kept, err
	}
	as, image := p.job.forMirror(services[0])
	ref, err := parseImage(p.job.App, image)
	if err != nil {
		return api.Image{}, err
	}
	fallback := !slices.ContainsFunc(services, p.job.needsNewest)
	out, err := p.pull(ctx, wanted{ref: ref, logins: as.Build.Registries, fallback: fallback})
	if err == nil {
		p.job.Log("stdout", fmt.Sprintf("mirrored %s to %s (%s) in %s", image, out.Ref(), out.Size,
			time.Since(started).Round(time.Millisecond)))
	}
	return out, err
}

// keep returns the image that a service must keep. It is zero if there is none, or if the rack has lost it.
func (p *puller) keep(ctx context.Context, service *api.ServiceSpec) (api.Image, error) {
	kept := p.job.Build.Pulls.Kept[service.Name]
	if kept.Digest == "" {
		return api.Image{}, nil
	}
	if present, err := p.has(ctx, kept); !present {
		return api.Image{}, err
	}
	for _, known := range p.job.Build.Pulls.Known {
		if known.Image == kept {
			p.remember(known)
			break
		}
	}
	p.job.Log("stdout", fmt.Sprintf("keeping %s at %.19s", service.Image, kept.Digest))
	return kept, nil
}

// needsNewest reports whether the image of a service is what the user deploys or updates. With an older copy of such an
// image, the build would report a success that is not one.
func (j *Job) needsNewest(name api.ServiceName) bool {
	options := &j.Build.Options
	return options.OnlyImages() && options.Completes == "" || j.service(name).Resource == "" && needed(name)
}

func (j *Job) service(name api.ServiceName) *api.ServiceSpec {
	all := j.Build.Services
	return &all[slices.IndexFunc(all, func(s api.ServiceSpec) bool { return s.Name == name })]
}

// checkManifest refuses ambiguous manifests, those that would need too much memory, and those of other things than
// container images.
func checkManifest(image v1.Image) error {
	raw, err := image.RawManifest()
	if err != nil {
		return err
	}
	var doc struct {
		Config    v1.Descriptor
		Layers    []v1.Descriptor
		Manifests json.RawMessage
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return api.Errorf(api.CodeInvalid, "its manifest is not JSON: %w", err)
	}
	if doc.Manifests != nil {
		return api.Errorf(api.CodeInvalid, "its manifest is an image and a list of images at once")
	}
	if doc.Config.Size < 0 || doc.Config.Size > documentMax {
		return api.Errorf(api.CodeInvalid, "its configuration has %s, the limit is %s",
			api.Bytes(doc.Config.Size), api.Bytes(documentMax))
	}
	if kind := artifactType(doc.Config, doc.Layers); kind != "" {
		return api.Errorf(api.CodeInvalid, "%w, but an artifact of the type %.200q; check its name and tag",
			errNotImage, kind)
	}
	return nil
}

var errNotImage = errors.New("it is not a container image")

// artifactType returns the media type that shows that a manifest describes something like a Helm chart or an SBOM; ""
// for a container image. Old tools left media types out, or wrote application/octet-stream.
func artifactType(config v1.Descriptor, layers []v1.Descriptor) types.MediaType {
	untyped := func(t types.MediaType) bool { return t == "" || t == "application/octet-stream" }
	if !config.MediaType.IsConfig() && !untyped(config.MediaType) {
		return config.MediaType
	}
	for _, layer := range layers {
		kind := string(layer.MediaType)
		if !strings.HasPrefix(kind, "application/vnd.oci.image.layer.") &&
			!strings.HasPrefix(kind, "application/vnd.docker.image.rootfs.") && !untyped(layer.MediaType) {
			return layer.MediaType
		}
	}
	return ""
}

func imageSize(image v1.Image) (api.Bytes, error) {
	m, err := image.Manifest()
	if err != nil {
		return 0, err
	}
	return manifestSize(m), nil
}

// manifestSize returns the size of what a node has to pull: layers and configuration, compressed.
func manifestSize(m *v1.Manifest) api.Bytes {
	size := m.Config.Size
	for _, l := range m.Layers {
		size += l.Size
	}
	return api.Bytes(size)
}
