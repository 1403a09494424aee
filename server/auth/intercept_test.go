package auth

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// openStream is a stream that nobody sends on.
type openStream struct {
	grpc.ServerStream
	ctx context.Context //nolint:containedctx // grpc.ServerStream hands its context out.
}

// Context returns the context of the call.
func (s openStream) Context() context.Context { return s.ctx }

// A stream ends soon after its token was revoked or has expired, and says so.
func TestStreamEndsWithItsToken(t *testing.T) {
	for name, end := range map[string]func(s *statetest.Rack){
		"revoked": func(s *statetest.Rack) { s.Must(state.DeleteToken{ID: "t"}) },
		"expired": func(*statetest.Rack) { time.Sleep(time.Hour) }, // virtual
	} {
		virtual.Test(t, func(t *testing.T) {
			s, secret := statetest.NewWith(t, statetest.Options{Clock: time.Now}), NewSecret()
			s.Must(state.PutToken{Token: state.Token{ID: "t", Name: "t", Role: RoleDeployer, Hash: Hash(secret), Expires: time.Now().Add(time.Hour)}})
			ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("authorization", "Bearer "+secret))
			ended := make(chan error, 1)
			go func() {
				guard := NewGuard(s, time.Now).Stream()
				ended <- guard(nil, openStream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: control + "Events"}, func(_ any, stream grpc.ServerStream) error {
					<-stream.Context().Done()
					return pb.Error(stream.Context().Err())
				})
			}()
			time.Sleep(30 * time.Minute) // virtual
			select {
			case err := <-ended:
				t.Fatalf("%s: the stream ended too early: %v", name, err)
			default:
			}
			end(s)
			began := time.Now()
			if err := <-ended; status.Code(err) != codes.Unauthenticated {
				t.Errorf("%s: %v", name, err)
			}
			if waited := time.Since(began); waited > recheck {
				t.Errorf("%s: it went on for %s", name, waited)
			}
		})
	}
}

// A stream that ends by itself leaves nothing behind.
func TestStreamEndsByItself(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, secret := statetest.NewWith(t, statetest.Options{Clock: time.Now}), NewSecret()
		s.Must(state.PutToken{Token: state.Token{ID: "t", Name: "t", Role: RoleViewer, Hash: Hash(secret)}})
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("authorization", "Bearer "+secret))
		guard := NewGuard(s, time.Now).Stream()
		for _, want := range []error{nil, status.Error(codes.NotFound, "gone")} {
			err := guard(nil, openStream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: control + "Events"}, func(any, grpc.ServerStream) error { return want })
			if err != want {
				t.Errorf("%v, want %v", err, want)
			}
		}
	})
}
