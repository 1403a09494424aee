package control

import (
	"context"
	"maps"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// admitVariables checks the variables that a build brings. Those that cannot wait for its release are set now, and are
// removed from the request: references, which the rack fetches with the caller's rights, and all of the app's own
// while a server of version 0.6.0 could end the build.
func (s *Server) admitVariables(ctx context.Context, r *pb.CreateBuildRequest, id api.BuildID) error {
	if len(r.GetVariables()) == 0 {
		return nil
	}
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return err
	}
	if _, retry := v.Build(id); !retry {
		if _, err := baseOf(v, a, r.GetIfRelease()); err != nil {
			return err
		}
	}
	if err := s.checkClosedLinks(ctx, v, a.Name, r.GetVariables()); err != nil {
		return err
	}
	now, later := map[string]string{}, maps.Clone(r.GetVariables())
	for name, value := range manifest.WithoutFileValues(later) {
		if releases.IsReference(value) || v.Format() < state.FormatV07 {
			now[name] = value
			delete(later, name)
		}
	}
	r.Variables = later
	if len(now) == 0 {
		return nil
	}
	return s.setBuildVariables(ctx, r, id, now)
}
