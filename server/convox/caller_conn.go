package convox

import (
	"context"
	"path"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
)

// callerConn is the gRPC connection of one request. It adds the secret of the caller, and allows only the calls that
// the route lists.
type callerConn struct {
	conn   grpc.ClientConnInterface
	secret string
	calls  []string
}

// Invoke implements grpc.ClientConnInterface.
func (g *callerConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if err := g.check(method); err != nil {
		return err
	}
	return g.conn.Invoke(g.withToken(ctx), method, args, reply, opts...)
}

// NewStream implements grpc.ClientConnInterface.
func (g *callerConn) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	if err := g.check(method); err != nil {
		return nil, err
	}
	return g.conn.NewStream(g.withToken(ctx), desc, method, opts...)
}

func (g *callerConn) withToken(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+g.secret)
}

// check refuses calls that the route does not list, which would be a bug in the table.
func (g *callerConn) check(method string) error {
	if !slices.Contains(g.calls, path.Base(method)) {
		return api.Errorf(api.CodeInternal, "the route does not name the call %s", path.Base(method))
	}
	return nil
}
