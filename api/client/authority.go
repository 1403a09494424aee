package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Authorities lists the rack's CAs, the one that signs first.
func (c *Client) Authorities(ctx context.Context) ([]api.Authority, error) {
	return many[api.Authority](c.rpc.ListAuthorities(ctx, &pb.ListAuthoritiesRequest{}))
}

// RotateAuthority starts to replace the CA that signs. If a replacement is already in progress, leave names
// machines, "node/<id>" or "server/<id>", that it should no longer wait for.
func (c *Client) RotateAuthority(ctx context.Context, leave ...string) ([]api.Authority, error) {
	return many[api.Authority](c.rpc.RotateAuthority(ctx,
		&pb.RotateAuthorityRequest{Leave: leave, RequestId: requestID()}))
}
