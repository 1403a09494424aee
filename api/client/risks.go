package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Risks says what would happen if each zone, node or server vanished now.
func (c *Client) Risks(ctx context.Context) ([]api.Risk, error) {
	return many[api.Risk](c.rpc.ListRisks(ctx, &pb.ListRisksRequest{}))
}
