package router

import (
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/e2e/need"
)

// late serves streams with one message, which comes after a while. They never end.
type late struct {
	grpc_health_v1.UnimplementedHealthServer
	after time.Duration
}

func (l late) Watch(_ *grpc_health_v1.HealthCheckRequest, stream grpc_health_v1.Health_WatchServer) error {
	time.Sleep(l.after) // the stream must be silent for this long
	err := stream.Send(&grpc_health_v1.HealthCheckResponse{Status: 1})
	<-stream.Context().Done()
	return err
}

// watchLate starts a process and a stream from it, over the plain port of a router.
func watchLate(t *testing.T, after time.Duration, edit func(*api.Route)) (*grpc.Server, grpc_health_v1.Health_WatchClient) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, late{after: after})
	go server.Serve(l)
	t.Cleanup(server.Stop)
	g, rt := newTLSRig(t), routeTo(l.Addr().String())
	rt.Scheme = api.SchemeGRPC
	edit(&rt)
	g.apply(rt)
	cc, err := grpc.NewClient("passthrough:///"+g.router.HTTPAddr(), grpc.WithAuthority("app.test"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cc.Close() })
	stream, err := grpc_health_v1.NewHealthClient(cc).Watch(t.Context(), &grpc_health_v1.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return server, stream
}

// TestFirstMessageMayBeLate: a stream may be idle before its first message, too.
func TestFirstMessageMayBeLate(t *testing.T) {
	need.Time(t)
	t.Parallel()
	_, stream := watchLate(t, 3*time.Second, func(rt *api.Route) { rt.Timeout = 2 * time.Second })
	if _, err := stream.Recv(); err != nil {
		t.Error(err)
	}
}

// TestStreamOfAProcessThatEnds: it ends with the status after which clients try again.
func TestStreamOfAProcessThatEnds(t *testing.T) {
	t.Parallel()
	server, stream := watchLate(t, 0, func(*api.Route) {})
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	server.Stop()
	if _, err := stream.Recv(); status.Code(err) != codes.Unavailable {
		t.Error(err)
	}
}

// TestCallWithoutTLS: a client of gRPC cannot follow a redirect, so it is told what to do.
func TestCallWithoutTLS(t *testing.T) {
	t.Parallel()
	_, stream := watchLate(t, 0, func(rt *api.Route) { rt.Redirect = true })
	_, err := stream.Recv()
	if s := status.Convert(err); s.Code() != codes.FailedPrecondition || !strings.Contains(s.Message(), "connect to app.test:") ||
		!strings.HasSuffix(s.Message(), " with TLS") {
		t.Error(err)
	}
}
