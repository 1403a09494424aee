package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/troubles"
)

// Disks measures and frees the disks of the rack; see package disks.
type Disks interface {
	Report(ctx context.Context, cached bool) (*api.DiskReport, error)
	Free(
		ctx context.Context, remove []string, ids *api.IDs, propose func(step string, cmd state.Command) error,
	) (*api.DiskReport, error)
	Findings() troubles.Disks
}

// GetDisks says what is on the disk of each machine, by app and kind.
func (s *Server) GetDisks(ctx context.Context, r *pb.DisksRequest) (*api.DiskReport, error) {
	if err := s.checkDisks(ctx); err != nil {
		return nil, err
	}
	return s.cfg.Disks.Report(ctx, r.GetCached())
}

// FreeDisks deletes caches and garbage on all machines, and permanently removes the named deleted apps and generations.
func (s *Server) FreeDisks(ctx context.Context, r *pb.FreeDisksRequest) (*api.DiskReport, error) {
	if err := s.checkDisks(ctx); err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	return s.cfg.Disks.Free(ctx, r.GetRemove(), api.NewIDs(s.cfg.Rand()), func(step string, cmd state.Command) error {
		_, err := s.propose(ctx, req, step, cmd)
		return err
	})
}

// checkDisks returns an error unless this server has the current state, which decides what is garbage.
func (s *Server) checkDisks(ctx context.Context) error {
	if s.cfg.Disks == nil {
		return api.Errorf(api.CodeUnavailable, "this server does not measure disks")
	}
	_, err := s.cfg.Store.Linearizable(ctx)
	return err
}
