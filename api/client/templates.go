package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Templates lists the templates that have all of some words in their name, description or tags. The first call for a
// catalogue waits until the rack has fetched it.
func (c *Client) Templates(ctx context.Context, words string) (api.Templates, error) {
	return one[api.Templates](c.rpc.ListTemplates(ctx, &pb.TemplateRequest{Name: words}))
}

// Template returns a template with its files. Without a catalogue in its name, it is from the first that has one.
func (c *Client) Template(ctx context.Context, name string) (api.Template, error) {
	return one[api.Template](c.rpc.GetTemplate(ctx, &pb.TemplateRequest{Name: name}))
}

// Catalogues lists the repositories from which the rack reads templates.
func (c *Client) Catalogues(ctx context.Context) ([]api.Catalogue, error) {
	return one[[]api.Catalogue](c.rpc.ListCatalogues(ctx, &pb.GetRackRequest{}))
}

// PutCatalogue adds a catalogue, or changes the one with its name, if the rack can read it. One without a URL is
// removed.
func (c *Client) PutCatalogue(ctx context.Context, one api.Catalogue) error {
	_, err := c.rpc.PutCatalogue(ctx,
		&pb.CatalogueRequest{Name: one.Name, Url: one.URL, Commit: one.Commit, RequestId: requestID()})
	return pb.FromError(err)
}
