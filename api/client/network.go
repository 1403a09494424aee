package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Network says which apps may call each other, and which have done so. With an app, it has only what concerns that one.
func (c *Client) Network(ctx context.Context, app api.AppName) (api.Network, error) {
	return one[api.Network](c.rpc.GetNetwork(ctx, &pb.AppRequest{App: string(app)}))
}

// CloseRack closes all apps to each other, except as their manifests allow, or ends that.
func (c *Client) CloseRack(ctx context.Context, closed bool) error {
	return done(c.rpc.CloseNetwork(ctx, &pb.CloseNetworkRequest{Rack: true, Closed: closed, RequestId: requestID()}))
}

// CloseApp closes an app to the others, except as its manifest allows, or ends that.
func (c *Client) CloseApp(ctx context.Context, app api.AppName, closed bool) error {
	return done(c.rpc.CloseNetwork(ctx, &pb.CloseNetworkRequest{App: string(app), Closed: closed, RequestId: requestID()}))
}

// SetAllowance lets another app call every port of one of an app's services, or ends that.
func (c *Client) SetAllowance(ctx context.Context, app api.AppName, a api.Allowance, allowed bool) error {
	// An older rack would ignore the allowance, and open or close the whole app.
	if n, err := c.Network(ctx, app); err != nil {
		return err
	} else if !n.ClosedByDefault {
		return api.Errorf(api.CodeConflict, "the rack has no allowances until its upgrade is finished; see: slipway status")
	}
	return done(c.rpc.CloseNetwork(ctx, &pb.CloseNetworkRequest{App: string(app), Service: string(a.Service),
		Caller: string(a.From), Closed: !allowed, RequestId: requestID()}))
}

// ConfineApp keeps an app from calling any other, or ends that.
func (c *Client) ConfineApp(ctx context.Context, app api.AppName, confined bool) error {
	return done(c.rpc.CloseNetwork(ctx, &pb.CloseNetworkRequest{App: string(app), Outgoing: true, Closed: confined,
		RequestId: requestID()}))
}
