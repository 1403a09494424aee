package client

import (
	"context"

	"slipway/api/pb"
	"slipway/api/rackfile"
)

// ExportRack returns the settings of the rack, with references in the place of secrets.
func (c *Client) ExportRack(ctx context.Context) (rackfile.File, error) {
	return one[rackfile.File](c.rpc.ExportRack(ctx, &pb.GetRackRequest{}))
}

// Apply says how to apply a file.
type Apply struct {
	// Secrets has their values by reference. Without one, the rack keeps the value that it has.
	Secrets map[string]string
	// Prune removes what the sections of the file lack. DryRun only says what would change.
	Prune, DryRun bool
	// IfPlan is the digest of a plan. If the changes are others now, none is made.
	IfPlan string
}

// ApplyRack makes the settings of a file true: all of them, or none.
func (c *Client) ApplyRack(ctx context.Context, f rackfile.File, how Apply) (rackfile.Plan, error) {
	return one[rackfile.Plan](c.rpc.ApplyRack(ctx, &pb.ApplyRackRequest{
		File: pb.Marshal(f), Secrets: how.Secrets, Prune: how.Prune, DryRun: how.DryRun, IfPlan: how.IfPlan,
		RequestId: requestID(),
	}))
}
