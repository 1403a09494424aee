package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Troubles lists what is wrong with an app now; "" lists all troubles that the token may see.
func (c *Client) Troubles(ctx context.Context, app api.AppName) ([]api.Trouble, error) {
	return many[api.Trouble](c.rpc.ListTroubles(ctx, &pb.AppRequest{App: string(app)}))
}
