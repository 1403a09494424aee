package registry

import (
	"archive/tar"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/manifest/ocischema"
	"github.com/distribution/distribution/v3/manifest/schema2"
	"github.com/opencontainers/go-digest"
	imagespec "github.com/opencontainers/image-spec/specs-go/v1"

	"slipway/api"
)

// TaggedImage is an image to write into an archive.
type TaggedImage struct {
	Tag    string // "shop:web.B123"
	Digest string
}

// Archive is an archive of images for `docker load` and Load. It has the layers as they are in the registry.
type Archive struct {
	registry *Registry
	repo     string
	index    []byte
	blobs    []imagespec.Descriptor // each once
}

// Archive prepares an archive of images from one repository. It first copies missing content from the peers.
func (r *Registry) Archive(ctx context.Context, repo string, images []TaggedImage) (*Archive, error) {
	a := &Archive{registry: r, repo: repo}
	var index []archiveEntry
	for _, image := range images {
		entry, err := a.add(ctx, image)
		if err != nil {
			return nil, fmt.Errorf("save image %s: %w", image.Tag, err)
		}
		index = append(index, entry)
	}
	var err error
	if a.index, err = json.Marshal(index); err != nil {
		return nil, fmt.Errorf("save images: %w", err)
	}
	return a, nil
}

func (a *Archive) add(ctx context.Context, image TaggedImage) (archiveEntry, error) {
	if err := a.registry.Replicate(ctx, a.repo, image.Digest); err != nil {
		return archiveEntry{}, err
	}
	config, layers, err := a.registry.parts(ctx, a.repo, image.Digest)
	if err != nil {
		return archiveEntry{}, err
	}
	entry := archiveEntry{Config: blobName(config), RepoTags: []string{image.Tag}}
	for _, desc := range append(slices.Clone(layers), config) {
		if !slices.ContainsFunc(a.blobs, func(have imagespec.Descriptor) bool { return have.Digest == desc.Digest }) {
			a.blobs = append(a.blobs, desc)
		}
	}
	for _, layer := range layers {
		entry.Layers = append(entry.Layers, blobName(layer))
	}
	return entry, nil
}

// parts returns the configuration and layers of an image on this server; of several platforms, this machine's.
func (r *Registry) parts(
	ctx context.Context, repo, dgst string,
) (config imagespec.Descriptor, layers []imagespec.Descriptor, err error) {
	d, err := digest.Parse(dgst)
	if err != nil {
		return config, nil, api.Errorf(api.CodeInvalid, "digest %s: %w", clipName(dgst), err)
	}
	manifest, err := r.localManifest(ctx, repo, d)
	if err != nil {
		return config, nil, fmt.Errorf("read the manifest: %w", err)
	}
	if kind, _, err := manifest.Payload(); err == nil && isIndex(kind) { // an archive supports only one platform
		of, err := ofThisMachine(manifest.References())
		if err != nil {
			return config, nil, err
		}
		if manifest, err = r.localManifest(ctx, repo, of.Digest); err != nil {
			return config, nil, fmt.Errorf("read the manifest: %w", err)
		}
	}
	return partsOf(manifest)
}

// partsOf returns the configuration and layers in the manifest of one image.
func partsOf(m distribution.Manifest) (config imagespec.Descriptor, layers []imagespec.Descriptor, err error) {
	switch m := m.(type) {
	case *ocischema.DeserializedManifest:
		return m.Config, m.Layers, nil
	case *schema2.DeserializedManifest:
		return m.Config, m.Layers, nil
	}
	return config, nil, api.Errorf(api.CodeInvalid, "it is for several platforms, and an archive has room for one")
}

// blobName returns the path of a blob in an archive, which is the same as in an OCI layout.
func blobName(desc imagespec.Descriptor) string { return "blobs/sha256/" + desc.Digest.Encoded() }

// tarBlock is the block size of tar, in bytes: a header is one block, files are padded to whole blocks, and two blocks
// end the archive.
const tarBlock = 512

// Size returns the length of the archive, in bytes.
func (a *Archive) Size() int64 {
	size := int64(2 * tarBlock)
	add := func(n int64) { size += tarBlock + (n+tarBlock-1)/tarBlock*tarBlock }
	add(int64(len(a.index)))
	for _, desc := range a.blobs {
		add(desc.Size)
	}
	return size
}

// Write writes the archive.
func (a *Archive) Write(ctx context.Context, w io.Writer) error {
	repository, err := a.registry.repository(ctx, a.repo)
	if err != nil {
		return err
	}
	out := tar.NewWriter(w)
	for _, desc := range a.blobs {
		if err := writeBlob(ctx, out, repository, desc); err != nil {
			return fmt.Errorf("save %s: %w", desc.Digest, err)
		}
	}
	if err := out.WriteHeader(fileHeader(indexName, int64(len(a.index)))); err != nil {
		return fmt.Errorf("save images: %w", err)
	}
	if _, err := out.Write(a.index); err != nil {
		return fmt.Errorf("save images: %w", err)
	}
	if err := out.Close(); err != nil {
		return fmt.Errorf("save images: %w", err)
	}
	return nil
}

func writeBlob(
	ctx context.Context, out *tar.Writer, repository distribution.Repository, desc imagespec.Descriptor,
) error {
	blob, err := repository.Blobs(ctx).Open(ctx, desc.Digest)
	if err != nil {
		return err
	}
	defer blob.Close()
	if err := out.WriteHeader(fileHeader(blobName(desc), desc.Size)); err != nil {
		return err
	}
	_, err = io.Copy(out, blob)
	return err
}

// fileHeader returns a header in the GNU format, which takes one block for files of any size.
func fileHeader(name string, size int64) *tar.Header {
	return &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: size, Format: tar.FormatGNU}
}
