package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// checkWriters refuses a scale at which several copies would write to one volume without permission. A nil override is
// a reset, and a nil share keeps the permission as it is.
func checkWriters(v *state.View, a *api.App, spec *api.ServiceSpec, override *api.ScaleOverride, share *bool) error {
	next := v.ServiceFor(a.Name, spec)
	next.Override = override.Over(next.Override)
	if share != nil {
		next.SharesVolumes = *share
	}
	return releases.CheckScaledWriters(v, a, next)
}

// onlyShares reports whether a request says whether copies may share volumes, and changes nothing else.
func onlyShares(r *pb.ScaleRequest) bool {
	return r.ShareVolumes != nil && !r.GetReset_() &&
		r.Count == nil && r.Cpu == nil && r.Memory == nil && r.Min == nil && r.Max == nil
}

// shareVolumes answers such a request. It accepts a service that the app does not have yet, because the first
// deployment of that service may have been refused for lack of the permission.
func (s *Server) shareVolumes(
	ctx context.Context, v *state.View, a *api.App, r *pb.ScaleRequest,
) (*api.ServiceInfo, error) {
	if err := api.CheckName("service", r.GetService()); err != nil {
		return nil, err
	}
	next := v.ServiceFor(a.Name, &api.ServiceSpec{Name: api.ServiceName(r.GetService())})
	next.SharesVolumes = r.GetShareVolumes()
	if err := releases.CheckScaledWriters(v, a, next); err != nil {
		return nil, err
	}
	cmd := state.ShareVolumes{Key: next.Key, Allowed: next.SharesVolumes}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "share", cmd); err != nil {
		return nil, err
	}
	info := api.ServiceInfo{Name: next.Key.Service, Ports: []string{}}
	if release, spec, err := findService(v, a, r.GetService()); err == nil {
		info = serviceInfo(v, a.Name, release, spec)
	}
	info.SharesVolumes = cmd.Allowed
	return &info, nil
}
