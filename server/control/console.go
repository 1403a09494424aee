package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// PublishConsole lets the routers serve the console under a name of the rack's domain, or ends that.
func (s *Server) PublishConsole(ctx context.Context, r *pb.PublishConsoleRequest) error {
	if name := r.GetName(); name != "" {
		if err := api.CheckName("console", name); err != nil {
			return api.Errorf(api.CodeInvalid, "%w; it is the one word before the domain of the rack", err)
		}
	}
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "console", state.PublishConsole{Name: r.GetName()})
	return err
}
