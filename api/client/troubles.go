package client

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
)

// Troubles lists what is wrong with an app now; "" lists all troubles that the token may see. A rack of a version that
// does not have the list gives an error, never an empty list.
func (c *Client) Troubles(ctx context.Context, app api.AppName) ([]api.Trouble, error) {
	docs, err := c.rpc.ListTroubles(ctx, &pb.AppRequest{App: string(app)})
	if status.Code(err) == codes.Unimplemented {
		return nil, api.Errorf(api.CodeInvalid, "this rack is too old to list its troubles, so it is unknown whether "+
			"all is well; upgrade its servers, or look at: slipway apps, slipway nodes, slipway rack servers")
	}
	return many[api.Trouble](docs, err)
}
