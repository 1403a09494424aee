package control

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// PromoteRehearsed is Promote with a rehearsal first. It is a call of its own, so that a rack that does not know
// rehearsals refuses it.
func (s *Server) PromoteRehearsed(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error) {
	return s.promoteWith(ctx, r, true)
}

// checkRehearsable returns an error if a deployment of these services cannot have a rehearsal.
func checkRehearsable(v *state.View, services []api.ServiceSpec) error {
	if v.Format() < state.FormatVolumes {
		return api.Errorf(api.CodeConflict,
			"the rack has format %d, and a rehearsal needs format %d; finish the upgrade first: slipway rack upgrade --finish",
			v.Format(), state.FormatVolumes)
	}
	if !slices.ContainsFunc(services, func(s api.ServiceSpec) bool { return slices.Contains(s.Hooks, api.HookBefore) }) {
		return api.Errorf(api.CodeInvalid,
			"there is nothing to rehearse, because no service has the hook %s; add it to the manifest, or leave out --rehearse",
			api.HookBefore)
	}
	return nil
}

// rehearsalIf returns the rehearsal of a new deployment; nil if nobody has asked for one.
func rehearsalIf(asked bool) *api.Rehearsal {
	if !asked {
		return nil
	}
	return &api.Rehearsal{Status: api.RehearsalRunning}
}
