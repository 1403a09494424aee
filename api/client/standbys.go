package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// ForceFailover lets the standby that is furthest take over from a primary that does not serve, although commits may be
// lost. VolumeRecords shows the result.
func (c *Client) ForceFailover(ctx context.Context, app api.AppName, id api.VolumeID) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.ForceFailover(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), RequestId: requestID()}))
}
