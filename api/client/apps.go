package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Apps lists the apps that the token reaches.
func (c *Client) Apps(ctx context.Context) ([]api.AppInfo, error) {
	return many[api.AppInfo](c.rpc.ListApps(ctx, &pb.ListAppsRequest{}))
}

// App describes one app.
func (c *Client) App(ctx context.Context, app api.AppName) (api.AppInfo, error) {
	return one[api.AppInfo](c.rpc.GetApp(ctx, &pb.AppRequest{App: string(app)}))
}

// CreateApp creates an app.
func (c *Client) CreateApp(ctx context.Context, app api.AppName) (api.AppInfo, error) {
	return one[api.AppInfo](c.rpc.CreateApp(ctx, &pb.AppRequest{App: string(app), RequestId: requestID()}))
}

// DeleteApp stops the processes of an app and removes it.
func (c *Client) DeleteApp(ctx context.Context, app api.AppName) error {
	return done(c.rpc.DeleteApp(ctx, &pb.AppRequest{App: string(app), RequestId: requestID()}))
}

// LockApp sets or clears the lock that keeps an app from being deleted.
func (c *Client) LockApp(ctx context.Context, app api.AppName, locked bool) error {
	return done(c.rpc.LockApp(ctx, &pb.LockAppRequest{App: string(app), Locked: locked, RequestId: requestID()}))
}

// ExpireApp sets when the rack deletes an app; zero is never.
func (c *Client) ExpireApp(ctx context.Context, app api.AppName, expires time.Time) error {
	return done(c.rpc.ExpireApp(ctx, &pb.ExpireAppRequest{App: string(app), Expires: seconds(expires),
		RequestId: requestID()}))
}

// seconds returns a time in seconds since 1970; 0 for the zero time.
func seconds(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.Unix()
}

// CancelDeployment asks for a rollback of the deployment in progress.
func (c *Client) CancelDeployment(ctx context.Context, app api.AppName) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.CancelDeployment(ctx, &pb.AppRequest{App: string(app), RequestId: requestID()}))
}

// StopApp begins a deployment that stops all processes of an app, its databases last. The app keeps its data.
func (c *Client) StopApp(ctx context.Context, app api.AppName) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.StopApp(ctx, &pb.AppRequest{App: string(app), RequestId: requestID()}))
}

// StartApp begins the deployment that starts a stopped app.
func (c *Client) StartApp(ctx context.Context, app api.AppName) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.StartApp(ctx, &pb.AppRequest{App: string(app), RequestId: requestID()}))
}

// RenameApp begins to rename an app: the rack stops it, renames it, and starts it again if it was running. Until then
// it has the status "renaming", under the old name and then under the new one.
func (c *Client) RenameApp(ctx context.Context, app, to api.AppName) (api.AppInfo, error) {
	return one[api.AppInfo](c.rpc.RenameApp(ctx,
		&pb.RenameAppRequest{App: string(app), Name: string(to), RequestId: requestID()}))
}
