package client

import (
	"context"
	"errors"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// Servers describes the servers of the rack.
func (c *Client) Servers(ctx context.Context) ([]api.Server, error) {
	return many[api.Server](c.rpc.ListServers(ctx, &pb.ListServersRequest{}))
}

// RemoveServer removes a server from the rack, by its ID or name.
func (c *Client) RemoveServer(ctx context.Context, server string) error {
	return done(c.rpc.RemoveServer(ctx, &pb.ServerRequest{Server: server, RequestId: requestID()}))
}

// ForceRemoveServer is RemoveServer even if the rack loses its majority, or the last copy of a file.
func (c *Client) ForceRemoveServer(ctx context.Context, server string) error {
	return done(c.rpc.RemoveServer(ctx, &pb.ServerRequest{Server: server, RequestId: requestID(), Force: true}))
}

// RotateJoinToken replaces the token with which machines of a role, "server" or "agent", join. It returns the new
// token, which cannot be shown again.
func (c *Client) RotateJoinToken(ctx context.Context, role string) (string, error) {
	reply, err := c.rpc.RotateJoinToken(ctx, &pb.RotateJoinTokenRequest{Role: role, RequestId: requestID()})
	return reply.GetSecret(), pb.FromError(err)
}

// Backup writes everything that is needed to restore the rack, encrypted with a passphrase.
func (c *Client) Backup(ctx context.Context, w io.Writer, passphrase string) error {
	stream, err := c.rpc.Backup(ctx, &pb.BackupRequest{Passphrase: passphrase})
	if err != nil {
		return pb.FromError(err)
	}
	return writePieces(stream.Recv, "write the backup", w)
}

// writePieces writes the data of a stream until its end. doing describes the operation, for errors of w.
func writePieces[M interface{ GetData() []byte }](recv func() (M, error), doing string, w io.Writer) error {
	for {
		piece, err := recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return pb.FromError(err)
		}
		if _, err := w.Write(piece.GetData()); err != nil {
			return wrap(doing, err)
		}
	}
}
