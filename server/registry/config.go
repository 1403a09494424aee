package registry

import (
	"context"
	"encoding/json"
	"fmt"

	imagespec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Env returns the variables that an image sets, as NAME=value. It first copies missing content from the peers.
func (r *Registry) Env(ctx context.Context, repo, dgst string) ([]string, error) {
	desc, _, err := r.parts(ctx, repo, dgst)
	if err != nil {
		return nil, err
	}
	repository, err := r.repository(ctx, repo)
	if err != nil {
		return nil, err
	}
	text, err := repository.Blobs(ctx).Get(ctx, desc.Digest)
	var image imagespec.Image
	if err == nil {
		err = json.Unmarshal(text, &image)
	}
	if err != nil {
		return nil, fmt.Errorf("read the configuration of image %s: %w", dgst, err)
	}
	return image.Config.Env, nil
}
