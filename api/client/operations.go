package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Operations lists what the rack is doing, oldest first; app "" means all apps, and the drains. With all, it also has
// what has ended within a day.
func (c *Client) Operations(ctx context.Context, app api.AppName, all bool) ([]api.Operation, error) {
	return many[api.Operation](c.rpc.ListOperations(ctx, &pb.OperationRequest{App: string(app), All: all}))
}

// Operation describes an operation. app may be "".
func (c *Client) Operation(ctx context.Context, app api.AppName, id api.OperationID) (api.Operation, error) {
	return one[api.Operation](c.rpc.GetOperation(ctx, &pb.OperationRequest{App: string(app), Id: string(id)}))
}

// CancelOperation asks the rack to stop an operation, and to undo what it has begun. That can take a while.
func (c *Client) CancelOperation(ctx context.Context, op *api.Operation) (api.Operation, error) {
	return one[api.Operation](c.rpc.CancelOperation(ctx,
		&pb.OperationRequest{App: string(op.App), Id: string(op.ID), RequestId: requestID()}))
}

// operationEvery is how often WaitOperation asks, unless it is told otherwise.
const operationEvery = 250 * time.Millisecond

// WaitOperation returns an operation when it has ended, with or without success: see api.Operation.Err. Until then it
// calls see, which may be nil.
func (c *Client) WaitOperation(
	ctx context.Context, op api.Operation, w Wait, see func(*api.Operation),
) (api.Operation, error) {
	if w.Every == 0 {
		w.Every = operationEvery
	}
	err := w.Until(ctx, func() (bool, error) {
		now, err := c.Operation(ctx, op.Scope(), op.ID)
		if err != nil {
			return false, err
		}
		op = now
		if see != nil && !op.Status.Ended() {
			see(&op)
		}
		return op.Status.Ended(), nil
	})
	return op, err
}

// RestoreRequest says what BeginRestore restores: a database if it has a Resource, the volumes of a service if it has a
// Volume, and else all data of the app.
type RestoreRequest struct {
	// Backup is the ID of a backup. For volumes it may be "", and for a whole app a name.
	Backup api.BackupID
	// Resource is the database that is to have the backup.
	Resource api.ResourceName
	// Volume is the record that has the backup, and From is its app; "" is the app that gets the backup.
	Volume api.VolumeID
	From   api.AppName
	// Path is the only path to restore, as processes see it; "" restores all of them.
	Path string
	// Process stands in place of a backup. It has ended, and what it had at Stray goes to Path, which is in a volume.
	Process api.ProcessID
	Stray   string
	// Save backs up the data that are replaced, first. If that fails, only the restore of a path does.
	Save bool
}

// BeginRestore begins a restore. A new leader goes on with it.
func (c *Client) BeginRestore(ctx context.Context, app api.AppName, r RestoreRequest) (api.Operation, error) {
	return one[api.Operation](c.rpc.BeginRestore(ctx, &pb.BeginRestoreRequest{
		App: string(app), Backup: string(r.Backup), Resource: string(r.Resource), Volume: string(r.Volume),
		From: string(r.From), Path: r.Path, Process: string(r.Process), Stray: r.Stray, Save: r.Save,
		RequestId: requestID(),
	}))
}

// BeginClone begins to clone an app. The rack fills, deploys and scales the clone. If it fails before the deployment,
// the clone is deleted. The variables in env replace those of the origin, and an empty value removes a variable.
func (c *Client) BeginClone(ctx context.Context, r api.CloneRequest, env map[string]string) (api.Operation, error) {
	asked := &pb.CloneAppRequest{
		App: string(r.Name), Origin: string(r.Origin), Team: string(r.Team), Data: r.Data, Confined: r.Confined,
		ShareData: r.ShareData, SendMail: r.SendMail, Env: env, RequestId: requestID(),
	}
	if !r.Expires.IsZero() {
		asked.Expires = r.Expires.Unix()
	}
	return one[api.Operation](c.rpc.BeginClone(ctx, asked))
}
