package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Disks measures the disks of all machines, by app and kind. With cached, the report may be a few minutes old.
func (c *Client) Disks(ctx context.Context, cached bool) (api.DiskReport, error) {
	return one[api.DiskReport](c.rpc.GetDisks(ctx, &pb.DisksRequest{Cached: cached}))
}

// FreeDisks deletes caches and garbage on all machines, and permanently removes the given data from a report of Disks.
// It returns the disks as they are afterwards.
func (c *Client) FreeDisks(ctx context.Context, remove []api.DeletedData) (api.DiskReport, error) {
	r := &pb.FreeDisksRequest{RequestId: requestID()}
	for _, d := range remove {
		r.Remove = append(r.Remove, d.ID)
	}
	return one[api.DiskReport](c.rpc.FreeDisks(ctx, r))
}
