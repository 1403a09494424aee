package client

import (
	"context"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// KeptRelease returns the release of Slipway that the rack keeps.
func (c *Client) KeptRelease(ctx context.Context) (api.KeptRelease, error) {
	return one[api.KeptRelease](c.rpc.GetKeptRelease(ctx, &pb.GetRackRequest{}))
}

// ReadReleaseFile writes one of its files.
func (c *Client) ReadReleaseFile(ctx context.Context, name string, w io.Writer) error {
	stream, err := c.rpc.ReadReleaseFile(ctx, &pb.ReleaseFileRequest{Name: name})
	if err != nil {
		return pb.FromError(err)
	}
	return writePieces(stream.Recv, "write "+name, w)
}

// UploadReleaseFile stores a file for KeepRelease, and returns its digest.
func (c *Client) UploadReleaseFile(ctx context.Context, r io.Reader) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.UploadReleaseFile(ctx)
	if err != nil {
		return "", pb.FromError(err)
	}
	err = sendChunks(r, func(chunk []byte) error { return stream.Send(&pb.UploadReleaseFileRequest{Chunk: chunk}) })
	if err != nil {
		return "", wrap("read the file", err)
	}
	reply, err := stream.CloseAndRecv()
	return reply.GetDigest(), pb.FromError(err)
}

// KeepRelease replaces the release that the rack keeps. If it lacks one of the files, the code is not_found.
func (c *Client) KeepRelease(ctx context.Context, r api.KeptRelease) error {
	return done(c.rpc.KeepRelease(ctx, &pb.KeepReleaseRequest{Release: pb.Marshal(r), RequestId: requestID()}))
}
