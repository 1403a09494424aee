package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// ForceFailover lets a standby take over although commits may be lost.
func (s *Server) ForceFailover(ctx context.Context, r *pb.VolumeRequest) (*api.VolumeRecord, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	record, err := findVolume(v, a.Name, api.VolumeID(r.GetVolume()))
	if err != nil {
		return nil, err
	}
	if record.Replication == nil {
		return nil, api.Errorf(api.CodeConflict, "%s has no standby; see: slipway status -a %s",
			record.Name(), a.Name)
	}
	return s.changeVolume(ctx, s.request(ctx, r.GetRequestId()), r,
		state.ForceFailover{Database: state.DatabaseOf(record)})
}
