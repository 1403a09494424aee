package client

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/pieces"
)

// UploadChanges is like UploadSource, but leaves out what the rack has in the source of the app's newest build. kept is
// how many bytes that were. It saves most if the archive consists of many frames of zstd, of which few have changed.
//
// After an error with the code not_found or conflict, the rack could not put the source together: use UploadSource.
func (c *Client) UploadChanges(
	ctx context.Context, app api.AppName, r io.Reader,
) (digest string, kept api.Bytes, err error) {
	base, err := c.rpc.HasSource(ctx, &pb.HasSourceRequest{App: string(app), Pieces: true})
	if err != nil {
		return "", 0, pb.FromError(err)
	}
	if base.GetBase() == "" {
		digest, err = c.UploadSource(ctx, app, r)
		return digest, 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.UploadSource(ctx)
	if err != nil {
		return "", 0, pb.FromError(err)
	}
	whole := sha256.New()
	if stream.Send(&pb.UploadSourceRequest{App: string(app), Base: base.GetBase()}) == nil {
		if kept, err = sendChanges(io.TeeReader(r, whole), base.GetPieces(), stream.Send); err != nil {
			return "", 0, wrap("read the source", err)
		}
	}
	// After a failed Send, CloseAndRecv returns the reason.
	reply, err := stream.CloseAndRecv()
	if err != nil {
		return "", 0, pb.FromError(err)
	}
	// The base may be damaged.
	if digest = fmt.Sprintf("sha256:%x", whole.Sum(nil)); digest != reply.GetDigest() {
		return "", 0, api.Errorf(api.CodeConflict,
			"the rack has put together another source than %s from its changes; upload all of it", digest)
	}
	return digest, kept, nil
}

// sendChanges sends each piece of r, or its place in the base. Like sendChunks, it only returns errors of r.
func sendChanges(
	r io.Reader, base []*pb.SourcePiece, send func(*pb.UploadSourceRequest) error,
) (kept api.Bytes, err error) {
	offsets, next := map[string]int64{}, int64(0)
	for _, p := range base {
		offsets[string(p.GetSha256())] = next
		next += p.GetSize()
	}
	err = pieces.Each(r, func(piece []byte) bool {
		sum := sha256.Sum256(piece)
		offset, ok := offsets[string(sum[:])]
		if !ok {
			return send(&pb.UploadSourceRequest{Chunk: piece}) == nil
		}
		kept += api.Bytes(len(piece))
		return send(&pb.UploadSourceRequest{BaseOffset: offset, BaseSize: int64(len(piece))}) == nil
	})
	return kept, err
}
