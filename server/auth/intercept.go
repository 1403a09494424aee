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

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
)

// Unary returns the interceptor for unary calls.
func (g *Guard) Unary() grpc.UnaryServerInterceptor {
	table := rules()
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		who, r, err := g.admit(ctx, table, info.FullMethod)
		if err != nil {
			return nil, err
		}
		if err := check(who, r, request); err != nil {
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
		watch.Go(func() { g.watch(ctx, cancel, checked) })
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
			if app := s.app.Load(); err == nil && app != nil {
				err = who.checkStill(*app)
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
func (g *Guard) admit(ctx context.Context, table map[string]rule, method string) (Identity, rule, error) {
	r, known := table[method]
	if !known {
		return Identity{}, rule{}, status.Errorf(codes.Unimplemented, "method %s does not exist", method)
	}
	who, err := g.caller(ctx, r)
	if err != nil {
		return Identity{}, rule{}, err
	}
	if _, err := pb.Reason(ctx); err != nil {
		return Identity{}, rule{}, pb.Error(err)
	}
	return who, r, nil
}

// caller authenticates the caller, and checks that the rule allows the call.
func (g *Guard) caller(ctx context.Context, r rule) (who Identity, err error) {
	switch {
	case r.right == RightAnyone:
		return Identity{}, nil
	case r.right.needsCertificate():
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
	if !who.Can(r.right) {
		return Identity{}, pb.Error(denied(who, r.right))
	}
	return who, pb.Error(checkLogin(who, r))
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

// check checks what depends on the request: its app, and additional rights that it needs.
func check(who Identity, r rule, request any) error {
	if r.extraRight != nil {
		if more := r.extraRight(request); !who.Can(more) {
			return denied(who, more)
		}
	}
	app, about := appOf(request)
	if r.deletedApp {
		name, _, _ := strings.Cut(string(app), ".")
		app = api.AppName(name)
	}
	switch {
	case !about || !who.Limited():
		return nil
	case app == "" && r.allApps:
		return nil
	}
	if free, err := who.checkFree(app, r.createsApp); free {
		return err
	}
	return who.CheckAccess(app)
}

// appOf returns the app that a request is about, or false if requests of this type have none.
func appOf(request any) (api.AppName, bool) {
	if f, ok := request.(*pb.Frame); ok {
		return api.AppName(f.GetOpen().GetApp()), true
	}
	if r, ok := request.(interface{ GetApp() string }); ok {
		return api.AppName(r.GetApp()), true
	}
	return "", false
}

func denied(who Identity, r Right) error {
	needed := "one that may"
	for _, role := range []string{RoleViewer, RoleProposer, RoleDeployer, RoleAdmin} {
		if (Identity{Role: role}).Can(r) {
			needed = "one with the role " + role
			break
		}
	}
	return api.Errorf(api.CodeDenied,
		"token %q has the role %s, which may not %s; ask an admin for %s, and run: slipway login",
		who.Name, who.Role, r, needed)
}

// checkedStream checks the first message that it receives. Only one goroutine may call RecvMsg, as with every stream.
type checkedStream struct {
	grpc.ServerStream
	ctx     context.Context //nolint:containedctx // grpc.ServerStream hands its context out.
	who     Identity
	rule    rule
	checked bool
	app     atomic.Pointer[api.AppName] // that the first message names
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
	if s.rule.right.needsCertificate() { // the frames of a tunnel also name an app
		s.checked = true
		return nil
	}
	if err := check(s.who, s.rule, m); err != nil {
		return pb.Error(err)
	}
	if app, about := appOf(m); about {
		s.app.Store(&app)
	}
	s.checked = true
	return nil
}
