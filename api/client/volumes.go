package client

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
)

// Volumes lists the volumes of an app with their sizes, which its nodes measure now.
func (c *Client) Volumes(ctx context.Context, app api.AppName) ([]api.VolumeInfo, error) {
	return many[api.VolumeInfo](c.rpc.ListVolumes(ctx, &pb.AppRequest{App: string(app)}))
}

// DeletedApps lists the deleted apps that UndeleteApp can bring back.
func (c *Client) DeletedApps(ctx context.Context) ([]api.DeletedApp, error) {
	return many[api.DeletedApp](c.rpc.ListDeleted(ctx, &pb.ListAppsRequest{}))
}

// UndeleteApp restores a deleted app and deploys the release that was active. id is its ID, or its name if no other
// deleted app has the same name.
func (c *Client) UndeleteApp(ctx context.Context, id string) (api.AppInfo, error) {
	return one[api.AppInfo](c.rpc.UndeleteApp(ctx, &pb.AppRequest{App: id, RequestId: requestID()}))
}

// VolumeRecords lists what the rack knows about the volumes of an app: their generations, and restores.
func (c *Client) VolumeRecords(ctx context.Context, app api.AppName) ([]api.VolumeStatus, error) {
	return many[api.VolumeStatus](c.rpc.ListVolumeRecords(ctx, &pb.AppRequest{App: string(app)}))
}

// GiveUpVolume lets a service start without the data that are lost: their node is down or removed, or does not find
// them.
func (c *Client) GiveUpVolume(ctx context.Context, app api.AppName, id api.VolumeID) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.GiveUpVolume(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), RequestId: requestID()}))
}

// RevertVolume puts an older generation back into use. The one that it replaces is kept for a day.
func (c *Client) RevertVolume(
	ctx context.Context, app api.AppName, id api.VolumeID, generation int32,
) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.RevertVolume(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), Generation: generation, RequestId: requestID()}))
}

// PrepareRestore checks that a backup can be restored into a resource, and starts a backup of the data that this would
// replace. That one has no ID if the resource does not run.
func (c *Client) PrepareRestore(
	ctx context.Context, app api.AppName, id api.BackupID, into api.ResourceName,
) (api.Backup, error) {
	return one[api.Backup](c.rpc.PrepareRestore(ctx, restoreRequest(app, id, into)))
}

// StartRestore starts to load a backup into a new generation of the volume of a resource, which need not run.
// VolumeRecords shows the result.
func (c *Client) StartRestore(
	ctx context.Context, app api.AppName, id api.BackupID, into api.ResourceName,
) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.StartRestore(ctx, restoreRequest(app, id, into)))
}

func restoreRequest(app api.AppName, id api.BackupID, into api.ResourceName) *pb.RestoreBackupRequest {
	return &pb.RestoreBackupRequest{App: string(app), Backup: string(id), Resource: string(into), RequestId: requestID()}
}

// WithoutGenerations reports whether an error means that volumes have no generations in this rack: it has an older
// version, or its upgrade is not finished.
func WithoutGenerations(err error) bool { return status.Code(err) == codes.Unimplemented }
