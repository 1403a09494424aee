package control

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/pieces"
	"slipway/raftstore/state"
)

// An upload may leave out what its base has: an earlier source of the same app. The server puts the whole archive
// together and stores that, so nothing after the upload needs the base.

// piecesMax keeps the list of pieces within one message. A client sends what comes after them.
const piecesMax = 50_000

// describeBase returns the source of the newest build of an app, and its pieces; "" if this server does not have it.
func (s *Server) describeBase(ctx context.Context, v *state.View, app api.AppName) (string, []*pb.SourcePiece) {
	for b := range v.SourceBuilds(app) {
		if !s.cfg.Objects.Has(b.Source) { // which also keeps it for the time of the upload
			break
		}
		all, err := s.piecesOf(ctx, b.Source)
		if err != nil {
			s.cfg.Log.Warn("earlier source not read, so the next is uploaded whole", "app", app, "err", err)
			break
		}
		return b.Source, all
	}
	return "", nil
}

func (s *Server) piecesOf(ctx context.Context, digest string) (all []*pb.SourcePiece, err error) {
	source, err := s.cfg.Objects.Open(ctx, digest)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	err = pieces.Each(source, func(piece []byte) bool {
		sum := sha256.Sum256(piece)
		all = append(all, &pb.SourcePiece{Sha256: sum[:], Size: int64(len(piece))})
		return len(all) < piecesMax && ctx.Err() == nil
	})
	return all, err
}

// baseFile is the open base of an upload.
type baseFile interface {
	io.ReaderAt
	io.Closer
}

// openBase opens the base of an upload. The source of another app is not found, whether it exists or not.
func (s *Server) openBase(ctx context.Context, v *state.View, app api.AppName, digest string) (baseFile, error) {
	for b := range v.Builds(app) {
		if b.Source != digest || !s.cfg.Objects.Has(digest) {
			continue
		}
		source, err := s.cfg.Objects.Open(ctx, digest)
		if err != nil {
			return nil, err
		}
		if base, ok := source.(baseFile); ok {
			return base, nil
		}
		source.Close()
	}
	return nil, api.Errorf(api.CodeNotFound, "app %q has no source %.80q any more; upload the whole source", app, digest)
}

// changedSource reads an upload, with the bytes of its base in their places.
type changedSource struct {
	recv func() (*pb.UploadSourceRequest, error)
	base io.ReaderAt // nil if there is none

	chunk        []byte // what is left of the last message
	offset, size int64
}

func (c *changedSource) take(m *pb.UploadSourceRequest) {
	c.chunk, c.offset, c.size = m.GetChunk(), m.GetBaseOffset(), m.GetBaseSize()
}

// Read implements io.Reader.
func (c *changedSource) Read(p []byte) (int, error) {
	for len(c.chunk) == 0 && c.size == 0 {
		m, err := c.recv()
		if err != nil {
			return 0, err
		}
		c.take(m)
	}
	if len(c.chunk) > 0 {
		n := copy(p, c.chunk)
		c.chunk = c.chunk[n:]
		return n, nil
	}
	if c.base == nil || c.offset < 0 || c.size < 0 {
		return 0, c.outside()
	}
	p = p[:min(int64(len(p)), c.size)]
	n, err := c.base.ReadAt(p, c.offset)
	switch {
	case n == len(p):
		c.offset, c.size = c.offset+int64(n), c.size-int64(n)
		return n, nil
	case errors.Is(err, io.EOF):
		return 0, c.outside()
	}
	return 0, api.Errorf(api.CodeConflict, "read the earlier source: %w; upload the whole source", err)
}

func (c *changedSource) outside() error {
	return api.Errorf(api.CodeConflict, "the earlier source has no %d bytes at %d; upload the whole source",
		c.size, c.offset)
}
