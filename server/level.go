package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
)

// checkLevels returns the interceptors that refuse clients that are too old, and state this server's level. They come
// before a call is forwarded. The level is forwarded with the call, so the leader checks it too.
func checkLevels(version string) []grpc.ServerOption {
	own := metadata.Pairs(pb.LevelKey, api.CurrentLevel.String())
	unary := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		_ = grpc.SetHeader(ctx, own) // fails only if the call is over
		if err := checkClient(ctx, version); err != nil {
			return nil, pb.Error(err)
		}
		return next(ctx, request)
	}
	stream := func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		if err := checkClient(stream.Context(), version); err != nil {
			return pb.Error(err)
		}
		return next(server, stream)
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(stream)}
}

// checkClient returns an error if the caller states a level that is too old. Callers that state none are accepted:
// machines, the CLI of 0.6.0, and programs that use the gRPC API directly.
func checkClient(ctx context.Context, version string) error {
	values := metadata.ValueFromIncomingContext(ctx, pb.LevelKey)
	if len(values) == 0 || !api.ParseLevel(values[0]).TooOld() {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "this client is too old for the rack, which needs slipway %s or newer; "+
		"install the CLI of the rack's version, %s", api.OldestVersion, version)
}
