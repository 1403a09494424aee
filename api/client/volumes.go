package client

import (
	"context"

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

// UpgradeResource starts to copy the data of a database into a new version of its image, or into another image. One of
// the two is "". If both are, it applies the newest patch release of the current tag. VolumeRecords shows the result.
func (c *Client) UpgradeResource(
	ctx context.Context, app api.AppName, name api.ResourceName, version, image string,
) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.UpgradeResource(ctx, &pb.UpgradeResourceRequest{
		App: string(app), Resource: string(name), Version: version, Image: image, RequestId: requestID(),
	}))
}

// The steps of ChangePassword for a change in progress.
const (
	PasswordFinish = "finish" // ends the old password without waiting for the processes that have it
	PasswordUndo   = "undo"   // goes back to the old password
)

// ChangePassword starts to give a resource a new password, unless a change is in progress; step is "" for that.
// VolumeRecords shows the result.
func (c *Client) ChangePassword(
	ctx context.Context, app api.AppName, name api.ResourceName, step string,
) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.ChangePassword(ctx,
		&pb.ChangePasswordRequest{App: string(app), Resource: string(name), Step: step, RequestId: requestID()}))
}

// MoveVolume starts to move the volumes of a service or resource to a node; "" is the best one. VolumeRecords shows the
// result, see api.VolumeRecord.AwaitMove.
func (c *Client) MoveVolume(
	ctx context.Context, app api.AppName, id api.VolumeID, node string,
) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.MoveVolume(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), Node: node, RequestId: requestID()}))
}

// BackUpVolume starts a backup of the volumes of a service. VolumeRecords shows the result. before is "", or the backup
// that is about to replace these data.
func (c *Client) BackUpVolume(
	ctx context.Context, app api.AppName, id api.VolumeID, before api.BackupID,
) (api.VolumeBackup, error) {
	return one[api.VolumeBackup](c.rpc.BackUpVolume(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), Backup: string(before), RequestId: requestID()}))
}

// DeleteVolumeBackup deletes a backup of the volumes of a service.
func (c *Client) DeleteVolumeBackup(ctx context.Context, app api.AppName, id api.VolumeID, backup api.BackupID) error {
	_, err := c.rpc.DeleteVolumeBackup(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), Backup: string(backup), RequestId: requestID()})
	return pb.FromError(err)
}

// PruneVolume deletes an older generation now, instead of after a day; 0 deletes all of them.
func (c *Client) PruneVolume(
	ctx context.Context, app api.AppName, id api.VolumeID, generation int32,
) (api.VolumeRecord, error) {
	return one[api.VolumeRecord](c.rpc.PruneVolume(ctx,
		&pb.VolumeRequest{App: string(app), Volume: string(id), Generation: generation, RequestId: requestID()}))
}
