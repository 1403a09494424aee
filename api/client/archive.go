package client

import (
	"context"
	"encoding/json"

	"slipway/api"
	"slipway/api/pb"
)

// Archive describes to which times a Postgres database can be restored now.
func (c *Client) Archive(ctx context.Context, app api.AppName, r api.ResourceName) (api.Archive, error) {
	return one[api.Archive](c.rpc.GetArchive(ctx, &pb.ObjectRequest{App: string(app), Id: string(r)}))
}

// CreateBaseBackup makes a base backup of a Postgres database, and waits until it has been tried.
func (c *Client) CreateBaseBackup(ctx context.Context, app api.AppName, r api.ResourceName) (api.BaseBackup, error) {
	return one[api.BaseBackup](c.rpc.CreateBaseBackup(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(r), RequestId: requestID()}))
}

// FindPoint checks that a moment of a Postgres database can be restored into a resource; "" is the same one.
func (c *Client) FindPoint(
	ctx context.Context, app api.AppName, r api.ResourceName, m api.When, into api.ResourceName,
) (api.Point, error) {
	req, err := pointRequest(app, r, m, into)
	if err != nil {
		return api.Point{}, err
	}
	return one[api.Point](c.rpc.FindPoint(ctx, req))
}

// StartPointRestore starts to restore a moment of a Postgres database into a new generation of the volume of a
// resource; "" is the same one. Neither has to run. VolumeRecords shows the result. The latest moment is refused if its
// Point is Short.
func (c *Client) StartPointRestore(
	ctx context.Context, app api.AppName, r api.ResourceName, m api.When, into api.ResourceName,
) (api.VolumeRecord, error) {
	req, err := pointRequest(app, r, m, into)
	if err != nil {
		return api.VolumeRecord{}, err
	}
	return one[api.VolumeRecord](c.rpc.StartPointRestore(ctx, req))
}

func pointRequest(app api.AppName, r api.ResourceName, m api.When, into api.ResourceName) (*pb.PointRequest, error) {
	moment, err := json.Marshal(m)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the time to restore: %w", err)
	}
	return &pb.PointRequest{
		App: string(app), Resource: string(r), Moment: moment, Into: string(into), RequestId: requestID(),
	}, nil
}
