package auth

import (
	"context"
	"crypto/tls"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/server/calls"
	"slipway/server/panics"
)

// Unary returns the interceptor for unary calls.
func (g *Guard) Unary() grpc.UnaryServerInterceptor {
	table := rules()
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		who, r, err := g.admit(ctx, table, info.FullMethod)
		if err != nil {
			return nil, err
		}
		if who, err = check(who, r, request.(proto.Message)); err != nil {
			return nil, pb.Error(err)
		}
		return next(WithIdentity(ctx, who), request)
	}
}

// recheck is how long a stream can continue after its token has expired or was revoked.
const recheck = 10 * time.Second

// Stream returns the interceptor for streams. It checks the first message, which names the app, before the handler
// sees it. A stream ends when its token is no longer valid.
func (g *Guard) Stream() grpc.StreamServerInterceptor {
	table := rules()
	return func(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		who, r, err := g.admit(stream.Context(), table, info.FullMethod)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancelCause(WithIdentity(stream.Context(), who))
		var watch sync.WaitGroup
		checked := &checkedStream{ServerStream: stream, who: who, rule: r, ctx: ctx}
		watch.Go(func() {
			defer panics.Recover(ctx)
			g.watch(ctx, cancel, checked)
		})
		err = next(srv, checked)
		cause := context.Cause(ctx)
		cancel(nil)
		watch.Wait()
		if api.CodeOf(cause) == api.CodeDenied && err != nil {
			return status.Error(codes.Unauthenticated, cause.Error())
		}
		return err
	}
}

// watch cancels a stream when the token or certificate of its caller is no longer valid, or no longer reaches its app.
func (g *Guard) watch(ctx context.Context, cancel context.CancelCauseFunc, s *checkedStream) {
	tick := time.NewTicker(recheck)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			who, err := g.stillAllowed(ctx, s.rule)
			if first := s.first.Load(); err == nil && first != nil {
				err = who.For(first.right).checkStill(first.app)
			}
			if err != nil {
				cancel(api.Errorf(api.CodeDenied, "%s", status.Convert(err).Message()))
				return
			}
		}
	}
}

// admit authenticates the caller, finds the rule of the method, and checks everything that does not depend on the
// request.
func (g *Guard) admit(ctx context.Context, table map[string]calls.Rule, method string) (Identity, calls.Rule, error) {
	r, known := table[method]
	if !known {
		return Identity{}, calls.Rule{}, status.Errorf(codes.Unimplemented, "method %s does not exist", method)
	}
	who, err := g.caller(ctx, r)
	if err != nil {
		return Identity{}, calls.Rule{}, err
	}
	if _, err := pb.Reason(ctx); err != nil {
		return Identity{}, calls.Rule{}, pb.Error(err)
	}
	return who, r, nil
}

// caller authenticates the caller, and checks that the rule allows the call.
func (g *Guard) caller(ctx context.Context, r calls.Rule) (who Identity, err error) {
	switch {
	case r.Right == calls.Anyone:
		return Identity{}, nil
	case needsCertificate(r.Right):
		who, err = g.machine(ctx)
	default:
		var secret string
		if secret, err = bearer(ctx); err != nil {
			return Identity{}, err
		}
		who, err = g.Identify(secret)
	}
	if pb.IsRemoved(err) {
		return Identity{}, err
	}
	if err != nil {
		return Identity{}, status.Error(codes.Unauthenticated, err.Error())
	}
	if !who.Can(r.Right) {
		return Identity{}, pb.Error(denied(who, r.Right))
	}
	return who.For(r.Right), pb.Error(checkLogin(who, r))
}

// machine returns the machine that the certificate of the connection names.
func (g *Guard) machine(ctx context.Context) (Identity, error) {
	var state tls.ConnectionState // without a certificate, unless the connection has one
	if p, _ := peer.FromContext(ctx); p != nil {
		switch info := p.AuthInfo.(type) {
		case credentials.TLSInfo:
			state = info.State
		case interface{ ConnectionState() tls.ConnectionState }:
			state = info.ConnectionState()
		}
	}
	who, err := g.IdentifyMachine(state)
	if name, ok := machine.Peer(state); ok && err != nil && g.removed(name) {
		return who, pb.Removed(err.Error())
	}
	return who, err
}

// removed reports whether a machine is a node that was removed.
func (g *Guard) removed(name machine.Name) bool {
	return name.Role == machine.RoleAgent && g.store.View().Removed(api.NodeID(name.ID))
}

// bearer returns the secret in the headers of a call.
func bearer(ctx context.Context) (string, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	for _, value := range md.Get("authorization") {
		if secret, ok := strings.CutPrefix(value, "Bearer "); ok && secret != "" {
			return secret, nil
		}
	}
	return "", status.Error(codes.Unauthenticated, "the call carries no token; run: slipway login")
}

// rightFor returns the right that a request needs.
func rightFor(r calls.Rule, request proto.Message) calls.Right {
	if r.More != nil {
		return r.More(request)
	}
	return r.Right
}

// check checks what depends on the request: its app, and the right that it needs. It returns the caller for that right.
func check(who Identity, r calls.Rule, request proto.Message) (Identity, error) {
	if right := rightFor(r, request); right != r.Right {
		if who = who.For(right); !who.Can(right) {
			return who, denied(who, right)
		}
	}
	app, about := calls.AppOf(request)
	if r.DeletedApp {
		name, _, _ := strings.Cut(string(app), ".")
		app = api.AppName(name)
	}
	if !about || !who.Limited() || app == "" && r.AllApps {
		return who, nil
	}
	if free, err := who.checkFree(app, r.CreatesApp); free {
		return who, err
	}
	return who, who.CheckAccess(app)
}

func denied(who Identity, r calls.Right) error {
	needed := "one that may"
	if r == calls.Govern {
		needed = "one with the role admin or team-admin"
	} else if r.Role() != "" {
		needed = "one with the role " + r.Role()
	}
	return api.Errorf(api.CodeDenied,
		"token %q has the role %s, which may not %s; ask an admin for %s, and run: slipway login",
		who.Name, who.Role, r, needed)
}

// asked is what the first message of a stream is about.
type asked struct {
	app   api.AppName
	right calls.Right
}

// checkedStream checks the first message that it receives. Only one goroutine may call RecvMsg, as with every stream.
type checkedStream struct {
	grpc.ServerStream
	ctx     context.Context //nolint:containedctx // grpc.ServerStream hands its context out.
	who     Identity
	rule    calls.Rule
	checked bool
	first   atomic.Pointer[asked]
}

// Context returns the context with the caller in it.
func (s *checkedStream) Context() context.Context { return s.ctx }

// RecvMsg receives a message, and returns an error if the first one needs rights that the caller lacks.
func (s *checkedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	if s.checked {
		return nil
	}
	if needsCertificate(s.rule.Right) { // the frames of a tunnel also name an app
		s.checked = true
		return nil
	}
	request := m.(proto.Message)
	if _, err := check(s.who, s.rule, request); err != nil {
		return pb.Error(err)
	}
	if app, about := calls.AppOf(request); about {
		s.first.Store(&asked{app, rightFor(s.rule, request)})
	}
	s.checked = true
	return nil
}
