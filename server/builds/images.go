package builds

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
)

// LoadedImage is an image from an archive, with its tags there.
type LoadedImage struct {
	Tags  []string
	Image api.Image
}

// spread waits until most servers have the images of a build, so that the rack does not lose them with one server. A
// slow server gets them later.
func (ct *Content) spread(ctx context.Context, b *api.Build, images map[api.ServiceName]api.Image) {
	if ct.SpreadImage == nil {
		return
	}
	for _, image := range images {
		if image.Digest == "" {
			continue
		}
		if err := ct.SpreadImage(ctx, b.App, image.Digest); err != nil {
			ct.Log.Warn("image not on most servers yet", "app", b.App, "build", b.ID, "err", err)
		}
	}
}

// CopyImages gives a promoted build the images of its origin, on most servers.
func (ct *Content) CopyImages(ctx context.Context, from api.AppName, origin, b *api.Build) error {
	for name, image := range origin.Images {
		used := slices.ContainsFunc(slices.Collect(maps.Values(b.Images)), func(i api.Image) bool {
			return i.Digest == image.Digest
		})
		if ct.CopyImage == nil || !used { // a database keeps its own
			continue
		}
		if err := ct.CopyImage(ctx, image, b.App); err != nil {
			return fmt.Errorf("copy the image of %s from %s: %w", name, from, err)
		}
	}
	ct.spread(ctx, b, b.Images)
	return context.Cause(ctx)
}
