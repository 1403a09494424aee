package registry

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/distribution/distribution/v3"
	"github.com/opencontainers/go-digest"
	imagespec "github.com/opencontainers/image-spec/specs-go/v1"

	"slipway/api"
)

// Part is a manifest, a configuration or a layer of an image.
type Part struct {
	Digest string
	Size   int64
}

// Parts returns all parts of an image with all its platforms, and the media type of its manifest. It first copies
// missing content from the peers. Unlike an Archive, they give an image with the same digest again.
func (r *Registry) Parts(ctx context.Context, repo, dgst string) (parts []Part, mediaType string, err error) {
	if !r.Holds(repo, dgst) {
		if err := r.Replicate(ctx, repo, dgst); err != nil {
			return nil, "", err
		}
	}
	manifest, err := r.localManifest(ctx, repo, digest.Digest(dgst))
	if err != nil {
		return nil, "", err
	}
	for _, ref := range manifest.References() {
		if isManifest(ref) { // Holds and Replicate limit the depth
			below, _, err := r.Parts(ctx, repo, ref.Digest.String())
			if err != nil {
				return nil, "", err
			}
			parts = append(parts, below...)
		} else if len(ref.URLs) == 0 {
			parts = append(parts, Part{ref.Digest.String(), ref.Size})
		}
	}
	mediaType, payload, err := manifest.Payload()
	return append(parts, Part{dgst, int64(len(payload))}), mediaType, err
}

// OpenPart reads a part that Parts has returned.
func (r *Registry) OpenPart(p Part) (io.ReadCloser, error) {
	return os.Open(filepath.Join(r.config.Root, blobData(digest.Digest(p.Digest).Encoded())))
}

// OpenLayer reads the only layer of an image. It first copies missing content from the peers.
func (r *Registry) OpenLayer(ctx context.Context, repo, dgst string) (io.ReadCloser, error) {
	if err := r.Replicate(ctx, repo, dgst); err != nil {
		return nil, err
	}
	_, layers, err := r.parts(ctx, repo, dgst)
	if err != nil {
		return nil, err
	}
	if len(layers) != 1 {
		return nil, api.Errorf(api.CodeInvalid, "image %s has %d layers, not one", dgst, len(layers))
	}
	return r.OpenPart(Part{Digest: layers[0].Digest.String()})
}

// Assemble stores an image from its parts, which open reads by their digests.
func (r *Registry) Assemble(
	ctx context.Context, repo, dgst, mediaType string, open func(digest string) (io.ReadCloser, error),
) error {
	repository, err := r.repository(ctx, repo)
	if err != nil {
		return err
	}
	a := assembler{open: open, loader: &loader{Registry: r, repo: repo, repository: repository,
		blobs: map[string]imagespec.Descriptor{}, digests: map[digest.Digest]int64{}}}
	defer func() {
		for _, unpin := range a.unpin {
			unpin()
		}
	}()
	return a.manifest(ctx, digest.Digest(dgst), mediaType, 0)
}

// assembler is the state of one call of Assemble.
type assembler struct {
	*loader
	open func(digest string) (io.ReadCloser, error)
}

// manifest stores a manifest, after all that it names.
func (a assembler) manifest(ctx context.Context, d digest.Digest, mediaType string, depth int) error {
	if depth > depthMax {
		return api.Errorf(api.CodeInvalid, "image indexes are nested more than %d deep", depthMax)
	}
	in, err := a.open(d.String())
	if err != nil {
		return fmt.Errorf("manifest %s: %w", d, err)
	}
	defer in.Close()
	text, err := readBounded(in)
	if err != nil {
		return fmt.Errorf("manifest %s: %w", d, err)
	}
	manifest, _, err := distribution.UnmarshalManifest(mediaType, text)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "manifest %s cannot be read: %w", d, err)
	}
	for _, ref := range manifest.References() {
		if err = ref.Digest.Validate(); err == nil && isManifest(ref) {
			err = a.manifest(ctx, ref.Digest, ref.MediaType, depth+1)
		} else if err == nil && len(ref.URLs) == 0 && !a.hasBlob(a.repo, ref.Digest.Encoded()) {
			err = a.blob(ctx, ref.Digest)
		}
		if err != nil {
			return err
		}
	}
	return a.putManifest(ctx, a.repo, d, manifest) // it fails if a part has come with another digest
}

// blob stores a configuration or a layer. One that another repository has is not read again.
func (a assembler) blob(ctx context.Context, d digest.Digest) error {
	in, err := a.OpenPart(Part{Digest: d.String()})
	if err != nil {
		in, err = a.open(d.String())
	}
	if err == nil {
		defer in.Close()
		err = a.store(ctx, d.String(), in)
	}
	if err != nil {
		return fmt.Errorf("layer %s: %w", d, err)
	}
	return nil
}
