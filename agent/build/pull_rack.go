package build

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"slipway/api"
)

// A node may read every repository of the rack. So the functions in this file take content from another app only if
// the server has listed it as public, and never because a foreign manifest or a user names its digest.

// errNotInRack means that a name that begins with api.RackHost has no image.
var errNotInRack = errors.New("was not found in the rack's registry; list its images with: slipway rack images")

var manifestTypes = strings.Join([]string{string(types.OCIManifestSchema1), string(types.OCIImageIndex),
	string(types.DockerManifestSchema2), string(types.DockerManifestList)}, ",")

func rackRepository(repository string) name.Repository {
	registry, _ := name.NewRegistry(api.RackHost) // a valid constant
	return registry.Repo(repository)
}

func (p *puller) atRack(ctx context.Context) []remote.Option {
	return []remote.Option{remote.WithContext(ctx), remote.WithTransport(p.rack)}
}

// stored returns the digest of "manifests/…" or "blobs/…" in a repository of the rack, or "" if it is not there. The
// request also protects the content from garbage collection for the rest of the build.
func (p *puller) stored(ctx context.Context, repository, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, "https://"+api.RackHost+"/v2/"+repository+"/"+path, nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Accept", manifestTypes)
	resp, err := p.rack.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", transport.CheckError(resp, http.StatusNotFound)
	}
	return resp.Header.Get("Docker-Content-Digest"), nil
}

func (p *puller) has(ctx context.Context, image api.Image) (bool, error) {
	digest, err := p.stored(ctx, image.Repository, "manifests/"+image.Digest)
	return digest != "", err
}

// reuseOrigin returns the rack's copy of the image that has a digest in its own registry; nil if there is none.
func (p *puller) reuseOrigin(ctx context.Context, w wanted, origin string) (*api.Pull, error) {
	platforms := p.record(w).Platforms
	differs := func(known api.Pull) bool { return known.Origin != origin || known.Platforms != platforms }
	return p.reuse(ctx, w, slices.DeleteFunc(append(p.pulls(), p.job.Build.Pulls.Known...), differs))
}

// reuse gives the app the first of some earlier pulls that the rack still has; nil if it has none of them.
func (p *puller) reuse(ctx context.Context, w wanted, earlier []api.Pull) (*api.Pull, error) {
	for _, pull := range earlier {
		if pull.OfFormerTeam {
			continue
		}
		present, err := p.has(ctx, pull.Image)
		if err != nil {
			return nil, err
		}
		if !present {
			continue
		}
		if pull.Image.Repository != string(p.job.App) {
			if pull.Image, err = p.link(ctx, w, pull.Image); err != nil {
				return nil, err
			}
		}
		pull.Unconfirmed = false // that was about the earlier build
		return &pull, nil
	}
	return nil, nil
}

// fromPushed returns an image that was pushed to the rack under the same repository, such as library/busybox. It
// returns nil if the image's own registry should be asked.
func (p *puller) fromPushed(ctx context.Context, w wanted) (*api.Pull, error) {
	repository := w.ref.Context().RepositoryStr()
	if !inRack(w.ref) && !strings.Contains(repository, "/") { // in the rack, that is the name of an app
		return nil, nil
	}
	origin, err := p.stored(ctx, repository, "manifests/"+w.ref.Identifier())
	if err == nil && origin == "" && inRack(w.ref) {
		return nil, errNotInRack
	}
	if origin == "" {
		return nil, err
	}
	if got, err := p.reuseOrigin(ctx, w, origin); got != nil || err != nil {
		return got, err
	}
	image, err := p.link(ctx, w, api.Image{Repository: repository, Digest: origin})
	return &api.Pull{Origin: origin, Image: image}, err
}

func (p *puller) open(ctx context.Context, w wanted, image api.Image) (*pulled, error) {
	d, err := remote.Get(rackRepository(image.Repository).Digest(image.Digest), p.atRack(ctx)...)
	if err != nil {
		return nil, err
	}
	return p.choose(w, d)
}

// link adds an image of the rack to the app's repository. Its layers are stored only once.
func (p *puller) link(ctx context.Context, w wanted, image api.Image) (api.Image, error) {
	found, err := p.open(ctx, w, image)
	if err != nil {
		return api.Image{}, err
	}
	return p.store(ctx, w, found)
}

// store pushes an image to the app's repository. It must not come from a foreign registry: the client would mount its
// layers from the rack's repository with the same name, which can be another app's.
func (p *puller) store(ctx context.Context, w wanted, found *pulled) (api.Image, error) {
	out, err := found.describe(p.job.App)
	if err != nil {
		return out, err
	}
	rack := serverWatch{next: p.rack, allBlobs: true}
	return out, found.write(w.destination(out), remote.WithContext(ctx), remote.WithTransport(rack))
}

// destination returns the name under which an image is pushed. The image of a service gets a tag, for people.
func (w wanted) destination(image api.Image) name.Reference {
	if w.base != nil {
		return rackRepository(image.Repository).Digest(image.Digest)
	}
	return rackRepository(image.Repository).Tag("mirror-" + strings.TrimPrefix(image.Digest, "sha256:")[:12])
}

// storeManifests completes an image whose blobs are in the app's repository.
func (p *puller) storeManifests(ctx context.Context, w wanted, found *pulled) (api.Image, error) {
	out, err := found.describe(p.job.App)
	if err != nil {
		return out, err
	}
	for _, image := range found.images {
		digest, err := image.Digest()
		if err == nil && found.list != nil {
			err = remote.Put(rackRepository(out.Repository).Digest(digest.String()), image, p.atRack(ctx)...)
		}
		if err != nil {
			return out, err
		}
	}
	return out, remote.Put(w.destination(out), found.tagged, p.atRack(ctx)...)
}

// publicLayers returns the layers of other apps' public images. It skips images that it cannot read, whose layers are
// then downloaded.
func (p *puller) publicLayers(ctx context.Context) map[v1.Hash]v1.Layer {
	all := map[v1.Hash]v1.Layer{}
	for _, known := range p.job.Build.Pulls.Known {
		if !known.Public || known.Image.Repository == string(p.job.App) {
			continue
		}
		found, err := p.open(ctx, wanted{}, known.Image)
		if err != nil {
			continue
		}
		for _, image := range found.images {
			layers, _ := image.Layers()
			for _, layer := range layers {
				if digest, err := layer.Digest(); err == nil {
					all[digest] = layer
				}
			}
		}
	}
	return all
}
