package auth

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/tap"

	"slipway/api/pb"
	"slipway/server/panics"
)

// These limit what one connection can cost a server.
const (
	messageMax  = 32 << 20 // bytes in one message
	headerMax   = 64 << 10 // bytes of headers in one call
	streamsMax  = 5000     // concurrent calls
	greetingMax = 20 * time.Second
	pingMin     = 5 * time.Second // between two pings of a client
)

// ServerOptions returns the options that protect a gRPC server. A caller without the right to a method is refused
// before any byte of the request is read, and the resources of each connection are limited.
//
// Calls that before forwards to another server are authorised there. nil forwards nothing.
func (g *Guard) ServerOptions(before Forwarder) []grpc.ServerOption {
	unary, stream := g.Unary(), g.Stream()
	tap := grpc.InTapHandle(g.tap(before))
	if before == nil {
		return g.options(tap, grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(stream))
	}
	return g.options(tap, grpc.ChainUnaryInterceptor(before.Unary, unary),
		grpc.ChainStreamInterceptor(before.Stream, stream))
}

// Forwarder forwards calls to another server.
type Forwarder interface {
	Unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error)
	Stream(srv any, in grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error
	// Forwards reports whether a call of a method would be forwarded now.
	Forwards(method string) bool
}

func (g *Guard) options(guards ...grpc.ServerOption) []grpc.ServerOption {
	return append(guards,
		grpc.MaxRecvMsgSize(messageMax), grpc.MaxSendMsgSize(messageMax),
		grpc.MaxHeaderListSize(headerMax), grpc.MaxConcurrentStreams(streamsMax), grpc.ConnectionTimeout(greetingMax),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingMin, PermitWithoutStream: true}),
	)
}

// tap checks the headers of a call. The interceptors check what depends on the request.
func (g *Guard) tap(before Forwarder) tap.ServerInHandle {
	table := rules()
	return func(ctx context.Context, call *tap.Info) (context.Context, error) {
		if before != nil && before.Forwards(call.FullMethodName) {
			return ctx, nil
		}
		return ctx, pb.Error(panics.Catch(panics.WithRecorder(ctx, g.Panics), func() error {
			_, _, err := g.admit(ctx, table, call.FullMethodName)
			return err
		}))
	}
}
