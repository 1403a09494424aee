package rig

import (
	"context"
	"fmt"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// Build creates an app and its first release, from a manifest whose services have images.
func Build(ctx context.Context, c *client.Client, app api.AppName, manifest string) (api.ReleaseID, error) {
	if _, err := c.CreateApp(ctx, app); err != nil {
		return "", err
	}
	return BuildAgain(ctx, c, app, manifest)
}

// BuildAgain is Build for an app that exists.
func BuildAgain(ctx context.Context, c *client.Client, app api.AppName, manifest string) (api.ReleaseID, error) {
	b, err := c.CreateBuild(ctx, app, client.Build{Manifest: manifest, ManifestFile: "convox.yml"})
	for err == nil && !b.Status.Ended() {
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("build %s of %s is %s: %w", b.ID, app, b.Status, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
		b, err = c.Build(ctx, app, string(b.ID))
	}
	if err == nil && b.Release == "" {
		err = fmt.Errorf("build %s of %s failed: %s", b.ID, app, b.Failure)
	}
	return b.Release, err
}
