package containerd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"slipway/api"
	"slipway/runtime"
)

const (
	// callMax limits a call to a daemon that still answers pings, for example one that waits for a stuck shim.
	callMax = 2 * time.Minute
	// walkMax is the limit for calls that visit all files of a container.
	walkMax = 15 * time.Minute

	methodPing = "/containerd.services.namespaces.v1.Namespaces/List"
	// methodWait and methodEvents last as long as what they watch, and go on when the daemon recovers.
	methodWait   = "/containerd.services.tasks.v1.Tasks/Wait"
	methodEvents = "/containerd.services.events.v1.Events/Subscribe"
)

func limitOf(method string) time.Duration {
	if path.Dir(method) == "/containerd.services.snapshots.v1.Snapshots" {
		if name := path.Base(method); name == "Usage" || name == "Commit" || name == "Remove" {
			return walkMax
		}
	}
	return callMax
}

// deadlines ends each call to the daemon at its time limit, or as soon as the daemon is known to hang.
type deadlines struct {
	mu    sync.Mutex
	hung  bool
	calls map[*context.CancelCauseFunc]struct{}
}

// setHung records the result of a ping.
func (d *deadlines) setHung(hung bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hung = hung
	if hung {
		for cancel := range d.calls {
			(*cancel)(runtime.ErrHung)
		}
	}
}

// begin returns the context for one call.
func (d *deadlines) begin(ctx context.Context, method string) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	limit := limitOf(method)
	timer := time.AfterFunc(limit, func() {
		cancel(fmt.Errorf("containerd has not finished the call %s within %s", path.Base(method), limit))
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hung {
		cancel(runtime.ErrHung)
	}
	if d.calls == nil {
		d.calls = map[*context.CancelCauseFunc]struct{}{}
	}
	d.calls[&cancel] = struct{}{}
	return ctx, func() {
		timer.Stop()
		cancel(nil)
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.calls, &cancel)
	}
}

// explain names containerd in the error of a call that it has not answered. outer is the context of the caller.
func explain(outer, call context.Context, err error) error {
	switch {
	case outer.Err() != nil:
	case grpcstatus.Code(err) == codes.Canceled && call.Err() != nil:
		return grpcstatus.Error(codes.Unavailable, context.Cause(call).Error())
	case grpcstatus.Code(err) == codes.Unavailable:
		return grpcstatus.Error(codes.Unavailable, "containerd: "+grpcstatus.Convert(err).Message())
	}
	return err
}

func (d *deadlines) unary(
	ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	if method == methodPing || method == methodWait {
		return invoke(ctx, method, request, reply, conn, opts...)
	}
	call, end := d.begin(ctx, method)
	defer end()
	if call.Err() != nil { // a request that was sent might still be carried out later
		return explain(ctx, call, grpcstatus.FromContextError(call.Err()).Err())
	}
	return explain(ctx, call, invoke(call, method, request, reply, conn, opts...))
}

// stream limits the streams that carry lists, manifests and configurations. Layers do not pass through the daemon.
func (d *deadlines) stream(
	ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer,
	opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	if method == methodEvents {
		return open(ctx, desc, conn, method, opts...)
	}
	call, end := d.begin(ctx, method)
	context.AfterFunc(call, end)
	finish := func(err error) error {
		defer end()
		return explain(ctx, call, err)
	}
	s, err := open(call, desc, conn, method, opts...)
	if err != nil {
		return nil, finish(err)
	}
	return limitedStream{s, finish}, nil
}

type limitedStream struct {
	grpc.ClientStream
	finish func(error) error
}

// RecvMsg implements grpc.ClientStream.
func (s limitedStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return s.finish(err)
	}
	return nil
}

// Ping reads from the daemon's database. That involves no shim, so no container can make it fail.
func (e *Engine) Ping(ctx context.Context) error {
	patient, cancel := runtime.WithPatience(ctx, runtime.HungAfter)
	defer cancel()
	_, err := e.client.NamespaceService().List(patient)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil && patient.Err() != nil {
		err = runtime.ErrHung
	}
	e.deadlines.setHung(errors.Is(err, runtime.ErrHung))
	if err == nil {
		return nil
	}
	if conn, ok := e.client.Conn().(*grpc.ClientConn); ok {
		conn.ResetConnectBackoff() // so that the next ping finds a daemon that has restarted
	}
	return api.Errorf(api.CodeUnavailable, "%s: %w", e.cfg.Socket, err)
}
