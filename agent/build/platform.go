package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sort"
	"strings"

	"github.com/containerd/platforms"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"slipway/api"
)

// pulled is what a registry has under a name, reduced to what the rack needs: an image for one platform, or a list of
// images for several.
type pulled struct {
	tagged    remote.Taggable // image or list
	image     v1.Image
	list      v1.ImageIndex // nil for one platform
	images    []v1.Image    // image, or all in list
	platforms []string
}

// selectPlatforms selects the images for some platforms. If there is at most one, or a list has none of them, it
// selects the image for the platform single.
func selectPlatforms(d *remote.Descriptor, several []string, single platforms.Platform) (*pulled, error) {
	if !d.MediaType.IsIndex() {
		image, err := d.Image()
		if err != nil {
			return nil, err
		}
		return singleImage(image)
	}
	list, err := d.ImageIndex()
	if err != nil {
		return nil, err
	}
	if len(several) > 1 {
		if p, err := selectFromList(list, several); p != nil || err != nil {
			return p, err
		}
	}
	image, _, err := bestImage(list, single)
	if err != nil {
		return nil, err
	}
	return singleImage(image)
}

var errNoPlatform = errors.New("it is not published for")

// bestImage returns the container image in a list that suits a platform best, and the list's entry that leads to it.
func bestImage(list v1.ImageIndex, platform platforms.Platform) (v1.Image, v1.Descriptor, error) {
	all, err := list.IndexManifest()
	if err != nil {
		return nil, v1.Descriptor{}, err
	}
	const triesMax = 10 // each one is a request
	entries := suitable(all.Manifests, platform)
	err = api.Errorf(api.CodeInvalid, "%w %s; use another image or tag", errNoPlatform, platforms.Format(platform))
	for _, d := range entries[:min(len(entries), triesMax)] {
		var image v1.Image
		image, err = listedImage(list, d, platform)
		if !errors.Is(err, errNotImage) && !errors.Is(err, errNoPlatform) {
			return image, d, err
		}
	}
	return nil, v1.Descriptor{}, err
}

// suitable returns the entries that may run on a platform, the best first: those that Docker accepts, in its order,
// then those for newer processors of the architecture, and then those that name no platform.
func suitable(entries []v1.Descriptor, platform platforms.Platform) []v1.Descriptor {
	platform = platforms.Normalize(platform)
	matcher := platforms.Only(platform)
	var accepted, newer, unnamed []v1.Descriptor
	for _, d := range entries {
		switch listed := listedPlatform(d); {
		case d.Platform == nil:
			unnamed = append(unnamed, d)
		case matcher.Match(listed):
			accepted = append(accepted, d)
		case platform.Variant == "" && listed.OS == platform.OS && listed.Architecture == platform.Architecture:
			newer = append(newer, d)
		}
	}
	sort.SliceStable(accepted, func(i, j int) bool {
		return matcher.Less(listedPlatform(accepted[i]), listedPlatform(accepted[j]))
	})
	sort.SliceStable(newer, func(i, j int) bool { return newer[i].Platform.Variant < newer[j].Platform.Variant })
	return slices.Concat(accepted, newer, unnamed)
}

// listedImage returns the image of an entry, which may be another list.
func listedImage(list v1.ImageIndex, d v1.Descriptor, platform platforms.Platform) (v1.Image, error) {
	if d.MediaType.IsIndex() {
		nested, err := list.ImageIndex(d.Digest)
		if err != nil {
			return nil, err
		}
		image, _, err := bestImage(nested, platform)
		return image, err
	}
	image, err := list.Image(d.Digest)
	if err != nil {
		return nil, err
	}
	return image, checkManifest(image)
}

func listedPlatform(d v1.Descriptor) platforms.Platform {
	p := cmp.Or(d.Platform, &v1.Platform{})
	return platforms.Platform{OS: p.OS, Architecture: p.Architecture, Variant: p.Variant}
}

// selectFromList selects the best image for each platform that a list names; nil if it names none of them.
func selectFromList(list v1.ImageIndex, names []string) (*pulled, error) {
	p := &pulled{}
	chosen := map[v1.Hash]bool{}
	for _, name := range names {
		system, architecture, _ := strings.Cut(name, "/")
		image, d, err := bestImage(list, platforms.Platform{OS: system, Architecture: architecture})
		if errors.Is(err, errNoPlatform) || errors.Is(err, errNotImage) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if d.MediaType.IsImage() && listedPlatform(d).Architecture == architecture {
			chosen[d.Digest] = true
			p.image, p.images, p.platforms = image, append(p.images, image), append(p.platforms, name)
		}
	}
	switch len(p.platforms) {
	case 0:
		return nil, nil
	case 1:
		return singleImage(p.image)
	}
	p.list = mutate.RemoveManifests(list, func(d v1.Descriptor) bool { return !chosen[d.Digest] })
	p.tagged = p.list
	return p, nil
}

func singleImage(image v1.Image) (*pulled, error) {
	if err := checkManifest(image); err != nil {
		return nil, err
	}
	p := &pulled{tagged: image, image: image, images: []v1.Image{image}}
	if name := platformOf(image); name != "" {
		p.platforms = []string{name}
	}
	return p, nil
}

// platformOf returns the platform in an image's configuration, or "" if there is none.
func platformOf(image v1.Image) string {
	config, err := image.ConfigFile()
	if err != nil || config.OS == "" || config.Architecture == "" {
		return ""
	}
	return config.OS + "/" + config.Architecture
}

// write pushes the image or the list.
func (p *pulled) write(to name.Reference, o ...remote.Option) error {
	if p.list != nil {
		return remote.WriteIndex(to, p.list, o...)
	}
	return remote.Write(to, p.image, o...)
}

// describe returns the image as it is in the repository of an app. The size is what one node pulls.
func (p *pulled) describe(app api.AppName) (api.Image, error) {
	var digested interface{ Digest() (v1.Hash, error) } = p.image
	if p.list != nil {
		digested = p.list
	}
	digest, err := digested.Digest()
	if err != nil {
		return api.Image{}, err
	}
	size, err := imageSize(p.image)
	return api.Image{Repository: string(app), Digest: digest.String(), Size: size,
		Platforms: strings.Join(p.platforms, ",")}, err
}

// describe adds the size and the platform of a built image, which it reads from the rack's registry.
func (b *Builder) describe(ctx context.Context, image api.Image) (api.Image, error) {
	ref, err := name.NewDigest(image.Ref())
	if err != nil {
		return image, err
	}
	found, err := remote.Image(ref, remote.WithContext(ctx), remote.WithTransport(b.rack.Transport))
	if t, ok := errors.AsType[*transport.Error](err); ok && t.StatusCode == http.StatusNotFound {
		err = lostServerError{err} // only the server that took the push has the image
	}
	if err != nil {
		return image, fmt.Errorf("read manifest %s: %w", image.Ref(), err)
	}
	image.Platforms = platformOf(found)
	image.Size, err = imageSize(found)
	return image, err
}

// checkPlatforms warns if an image claims a platform that no node of the rack has. The claim may be wrong, so the image
// is used anyway.
func (j *Job) checkPlatforms(image api.Image) api.Image {
	if image.Platforms == "" || len(j.Build.Platforms) == 0 ||
		slices.ContainsFunc(strings.Split(image.Platforms, ","), func(p string) bool {
			return slices.Contains(j.Build.Platforms, p)
		}) {
		return image
	}
	j.Log("stderr", fmt.Sprintf("warning: %s says that it is for %s, and the rack has no such node",
		image.Ref(), image.Platforms))
	image.Platforms = ""
	return image
}
