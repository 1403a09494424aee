package server

import (
	"context"

	"slipway/source/uploads"
)

// uploadReader returns Config.ReadUpload for the rack's current format, so that pushes work during an upgrade.
func (s *Server) uploadReader() uploads.Reader {
	if s.cfg.ReadUpload == nil {
		return nil
	}
	return func(ctx context.Context, u uploads.Upload) (*uploads.Source, error) {
		u.Format = s.store.View().Format()
		return s.cfg.ReadUpload(ctx, u)
	}
}
