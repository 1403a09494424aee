package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Manifest says where the manifest of an app is, and what it says.
func (c *Client) Manifest(ctx context.Context, app api.AppName) (api.ManifestInfo, error) {
	return one[api.ManifestInfo](c.rpc.GetManifest(ctx, &pb.AppRequest{App: string(app)}))
}

// ChangeManifest changes the manifest that the rack holds for an app, and begins a build that deploys it. For a
// manifest in the source, it changes nothing, and returns the lines to add there.
func (c *Client) ChangeManifest(
	ctx context.Context, app api.AppName, changes ...api.ManifestChange,
) (api.ManifestResult, error) {
	return c.changeManifest(ctx, &pb.ChangeManifestRequest{App: string(app)}, changes)
}

// ReplaceManifest replaces the text of the manifest that the rack holds, if that still has a revision.
func (c *Client) ReplaceManifest(
	ctx context.Context, app api.AppName, revision int, text string,
) (api.ManifestResult, error) {
	return c.changeManifest(ctx, &pb.ChangeManifestRequest{App: string(app), Revision: new(int64(revision))},
		[]api.ManifestChange{{Kind: api.SetText, Text: text}})
}

func (c *Client) changeManifest(
	ctx context.Context, r *pb.ChangeManifestRequest, changes []api.ManifestChange,
) (api.ManifestResult, error) {
	r.RequestId = requestID()
	for _, change := range changes {
		r.Changes = append(r.Changes, pb.Marshal(change))
	}
	return one[api.ManifestResult](c.rpc.ChangeManifest(ctx, r))
}
