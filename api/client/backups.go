package client

import (
	"context"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// Backups lists the backups of the resources of an app, newest first.
func (c *Client) Backups(ctx context.Context, app api.AppName) ([]api.Backup, error) {
	return many[api.Backup](c.rpc.ListBackups(ctx, &pb.AppRequest{App: string(app)}))
}

// BackUp starts a backup of a resource. Backups shows its result.
func (c *Client) BackUp(ctx context.Context, app api.AppName, r api.ResourceName) (api.Backup, error) {
	return one[api.Backup](c.rpc.CreateBackup(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(r), RequestId: requestID()}))
}

// TryBackup starts another verification of a backup, by loading it into a new database.
func (c *Client) TryBackup(ctx context.Context, app api.AppName, id api.BackupID) (api.Backup, error) {
	return one[api.Backup](c.rpc.TryBackup(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(id), RequestId: requestID()}))
}

// DeleteBackup removes a backup.
func (c *Client) DeleteBackup(ctx context.Context, app api.AppName, id api.BackupID) error {
	_, err := c.rpc.DeleteBackup(ctx, &pb.ObjectRequest{App: string(app), Id: string(id), RequestId: requestID()})
	return pb.FromError(err)
}

// ReadBackup writes the dump in a backup, in the same format as Export. For a backup of volumes, it writes a tar
// archive with one directory for each volume.
func (c *Client) ReadBackup(ctx context.Context, app api.AppName, id api.BackupID, w io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.ReadBackup(ctx, &pb.ObjectRequest{App: string(app), Id: string(id)})
	if err != nil {
		return pb.FromError(err)
	}
	return writePieces(stream.Recv, "write the backup", w)
}

// BackupStore describes the bucket that gets every backup.
func (c *Client) BackupStore(ctx context.Context) (api.BackupStore, error) {
	return one[api.BackupStore](c.rpc.GetBackupStore(ctx, &pb.GetBackupStoreRequest{}))
}

// SetBackupStore makes the rack store backups in a bucket, too. First, the rack tests the bucket by writing to it and
// reading the data back.
func (c *Client) SetBackupStore(ctx context.Context, s api.BackupStore, secretKey string) (api.BackupStore, error) {
	return one[api.BackupStore](c.rpc.PutBackupStore(ctx, &pb.PutBackupStoreRequest{
		Endpoint: s.Endpoint, Bucket: s.Bucket, Region: s.Region, AccessKey: s.AccessKey,
		SecretKey: secretKey, RequestId: requestID(),
	}))
}

// SetRecoveryKey makes the rack put its state into the bucket, encrypted to an X25519 recipient of age. Without
// replace, a rack that has a key refuses.
func (c *Client) SetRecoveryKey(ctx context.Context, recipient string, replace bool) error {
	return done(c.rpc.SetRecoveryKey(ctx,
		&pb.SetRecoveryKeyRequest{Recipient: recipient, Replace: replace, RequestId: requestID()}))
}

// CheckBucket makes the rack read everything in its bucket, and store again what is missing or damaged there.
func (c *Client) CheckBucket(ctx context.Context) (api.BackupStore, error) {
	return one[api.BackupStore](c.rpc.CheckBucket(ctx, &pb.GetBackupStoreRequest{}))
}

// RemoveBackupStore makes the rack store backups only in the rack. The contents of the bucket stay there.
func (c *Client) RemoveBackupStore(ctx context.Context) error {
	return done(c.rpc.RemoveBackupStore(ctx, &pb.RemoveBackupStoreRequest{RequestId: requestID()}))
}
