package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Drains lists the log drains, with what each node says about them.
func (c *Client) Drains(ctx context.Context) ([]api.Drain, error) {
	return many[api.Drain](c.rpc.ListDrains(ctx, &pb.ListDrainsRequest{}))
}

// PutDrain sends the logs of an app to a target, or those of all apps if app is "". It replaces the log drain with the
// same name, which keeps its app, and at the same host its headers. If the name is "", the rack chooses one.
func (c *Client) PutDrain(ctx context.Context, name string, app api.AppName, t api.DrainTarget) (api.Drain, error) {
	return c.StoreDrain(ctx, DrainChange{Name: name, App: app, Target: t})
}

// PutRackDrain is like PutDrain for all apps, and also sends what the servers, agents and routers of the rack log.
func (c *Client) PutRackDrain(ctx context.Context, name string, t api.DrainTarget) (api.Drain, error) {
	return c.StoreDrain(ctx, DrainChange{Name: name, Target: t, Rack: true})
}

// DrainChange describes a log drain to add or to edit.
type DrainChange struct {
	Name   string
	App    api.AppName // "" for all apps
	Target api.DrainTarget
	Rack   bool // as in api.Drain
	// OnlyNew refuses a name that exists. Edit needs one, may change its App, and keeps what Target leaves out.
	OnlyNew, Edit bool
}

// StoreDrain adds or edits a log drain.
func (c *Client) StoreDrain(ctx context.Context, d DrainChange) (api.Drain, error) {
	return one[api.Drain](c.rpc.PutDrain(ctx, &pb.PutDrainRequest{
		Name: d.Name, App: string(d.App), Target: pb.Marshal(d.Target), Rack: d.Rack, OnlyNew: d.OnlyNew, Edit: d.Edit,
		RequestId: requestID(),
	}))
}

// RemoveDrain removes a log drain.
func (c *Client) RemoveDrain(ctx context.Context, name string) error {
	return done(c.rpc.RemoveDrain(ctx, &pb.DrainRequest{Name: name, RequestId: requestID()}))
}

// TestDrain makes every node send one log line to the target of a log drain. It returns the problem of each node, ""
// for none.
func (c *Client) TestDrain(ctx context.Context, name string) ([]api.DrainStatus, error) {
	return many[api.DrainStatus](c.rpc.TestDrain(ctx, &pb.DrainRequest{Name: name}))
}
