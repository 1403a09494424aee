package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	imagespec "github.com/opencontainers/image-spec/specs-go/v1"

	"slipway/api"
	"slipway/internal/imagevolumes"
)

// Env returns the variables that an image sets, as NAME=value. It first copies missing content from the peers.
func (r *Registry) Env(ctx context.Context, repo, dgst string) ([]string, error) {
	if err := r.Replicate(ctx, repo, dgst); err != nil {
		return nil, err
	}
	image, err := r.imageConfig(ctx, repo, dgst)
	return image.Config.Env, err
}

// Volumes returns the volumes for data that an image on this server declares, sorted by path and without names.
func (r *Registry) Volumes(ctx context.Context, image api.Image) (volumes []api.Volume, err error) {
	config, err := r.imageConfig(ctx, image.Repository, image.Digest)
	var history []string
	for _, step := range config.History {
		history = append(history, step.CreatedBy)
	}
	for _, dir := range imagevolumes.Kept(slices.Collect(maps.Keys(config.Config.Volumes)), history) {
		volumes = append(volumes,
			api.Volume{Path: dir, FromImage: true, Inherited: !imagevolumes.IsOwn(config.Config.Labels, dir)})
	}
	return volumes, err
}

// imageConfig reads the configuration of an image on this server.
func (r *Registry) imageConfig(ctx context.Context, repo, dgst string) (none imagespec.Image, err error) {
	desc, _, err := r.parts(ctx, repo, dgst)
	if err != nil {
		return none, err
	}
	if desc.Size > int64(documentMax) {
		return none, api.Errorf(api.CodeExhausted, "the configuration of image %s is larger than %s", dgst, documentMax)
	}
	repository, err := r.repository(ctx, repo)
	if err != nil {
		return none, err
	}
	text, err := repository.Blobs(ctx).Get(ctx, desc.Digest)
	var image imagespec.Image
	if err == nil {
		err = json.Unmarshal(text, &image)
	}
	if err != nil {
		return none, fmt.Errorf("read the configuration of image %s: %w", dgst, err)
	}
	return image, nil
}
