package agent

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
)

// checkServer returns an error if the server that sent a reply header is too old for this agent. The agent then keeps
// its processes, as it does when no server answers.
func checkServer(ctx context.Context, agents pb.AgentsClient, header metadata.MD) error {
	level, stated := pb.StatedLevel(header)
	tooOld := level.TooOld()
	if !stated {
		// A server of 0.6.0 states no level either. It is the first that has this call, and refuses it without effect.
		_, err := agents.GetRegistryLogin(ctx, &pb.RegistryLoginRequest{})
		code := status.Code(err)
		if code == codes.Unavailable || ctx.Err() != nil {
			return pb.FromError(err)
		}
		tooOld = code == codes.Unimplemented
	}
	if tooOld {
		return api.Errorf(api.CodeConflict, "the rack's leader is too old for this agent, which needs slipway %s or newer; "+
			"containers keep running until you upgrade the servers: slipway rack upgrade", api.OldestVersion)
	}
	return nil
}
