package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
)

// Moved is the result of a move.
type Moved struct {
	Name api.ResourceName `json:"name"`
	// Type is what the manifest must say from now on.
	Type   string `json:"type"`
	Tables int    `json:"tables"`
	Rows   int    `json:"rows"`
	// Kept is the name of the old database, which has its data until somebody deletes it.
	Kept api.ResourceName `json:"kept"`
	// Stopped is how long the app did not run.
	Stopped time.Duration `json:"stopped"`
}

// PlanMove describes the move of a database of an app to managed.ToAWS or managed.ToRack. It changes nothing.
func (c *Client) PlanMove(
	ctx context.Context, app api.AppName, name api.ResourceName, to string,
) (managed.Move, error) {
	return c.move(ctx, app, name, to, "")
}

// BeginMove asks the rack to move a database to managed.ToAWS or managed.ToRack, or joins that move if it is in
// progress. The rack finishes it without the client; see WaitOperation.
func (c *Client) BeginMove(
	ctx context.Context, app api.AppName, name api.ResourceName, to string,
) (api.AppOperation, error) {
	m, err := c.move(ctx, app, name, to, managed.MoveBegin)
	return m.Operation, err
}

func (c *Client) move(
	ctx context.Context, app api.AppName, name api.ResourceName, to string, step managed.MoveStep,
) (managed.Move, error) {
	return one[managed.Move](c.rpc.MoveResource(ctx, &pb.MoveResourceRequest{
		App: string(app), Resource: string(name), To: to, Step: string(step), RequestId: requestID(),
	}))
}
