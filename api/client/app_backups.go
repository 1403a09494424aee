package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// AppBackups lists the backups of a whole app, newest first.
func (c *Client) AppBackups(ctx context.Context, app api.AppName) ([]api.AppBackup, error) {
	return many[api.AppBackup](c.rpc.ListAppBackups(ctx, &pb.AppRequest{App: string(app)}))
}

// BackUpApp starts a backup of all databases and volumes of an app. Of the set, it uses Name, Before and Clone.
// AppBackups shows the result.
func (c *Client) BackUpApp(ctx context.Context, app api.AppName, set api.BackupSet) (api.AppBackup, error) {
	return one[api.AppBackup](c.rpc.BackUpApp(ctx, &pb.AppBackupRequest{
		App: string(app), Name: set.Name, Backup: string(set.Before), Clone: string(set.Clone), RequestId: requestID(),
	}))
}

// DeleteAppBackup deletes a backup of a whole app, given by its ID or its name.
func (c *Client) DeleteAppBackup(ctx context.Context, app api.AppName, backup string) error {
	_, err := c.rpc.DeleteAppBackup(ctx, &pb.AppBackupRequest{App: string(app), Backup: backup, RequestId: requestID()})
	return pb.FromError(err)
}
