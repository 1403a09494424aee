package forward

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/virtual"
)

// TestAChangeIsRepeatedWhileTheLeaderChanges: if the leader refuses a change because it is no longer the leader, the
// change is tried again, and the caller does not notice. A change that may have been made already is not tried again.
func TestAChangeIsRepeatedWhileTheLeaderChanges(t *testing.T) {
	f, err := New(func() bool { return true }, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for code, want := range map[api.Code]int{api.CodeNotLeader: 3, api.CodeUnavailable: 1} {
		tries := 0
		_, err := f.Unary(t.Context(), nil, &grpc.UnaryServerInfo{FullMethod: pb.Control_Promote_FullMethodName}, func(context.Context, any) (any, error) {
			if tries++; tries < 3 {
				return nil, pb.Error(api.Errorf(code, "not now"))
			}
			return nil, nil
		})
		if tries != want || (err == nil) != (want == 3) {
			t.Errorf("%s: %d tries, %v; want %d", code, tries, err, want)
		}
	}
}

// slowLeader closes asked when it gets a promotion, and answers when may is closed.
type slowLeader struct {
	pb.UnimplementedControlServer
	asked, may chan struct{}
}

func (l slowLeader) Promote(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	close(l.asked)
	<-l.may
	return &pb.Document{}, nil
}

// TestACallOutlivesNewCertificates: if a server gets new certificates while a call waits for the leader, the caller
// still gets the leader's answer.
func TestACallOutlivesNewCertificates(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	leader := slowLeader{asked: make(chan struct{}), may: make(chan struct{})}
	g := grpc.NewServer()
	pb.RegisterControlServer(g, leader)
	go g.Serve(listener)
	defer g.Stop()
	f, err := New(func() bool { return false }, listener.Addr().String, &machine.Identity{}, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	done := make(chan error)
	go func() {
		_, err := f.Unary(t.Context(), &pb.ObjectRequest{}, &grpc.UnaryServerInfo{FullMethod: pb.Control_Promote_FullMethodName}, nil)
		done <- err
	}()
	<-leader.asked
	for range 3 {
		f.Redial()
		conn, err := f.Connect(listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		conn.Calls.Done()
	}
	close(leader.may)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestALeaderIsReachedSoonAfterALongAbsence: a server that was away and leads again gets calls within seconds, however
// often the forwarder has failed to reach it.
func TestALeaderIsReachedSoonAfterALongAbsence(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		listener, g := bufconn.Listen(1<<20), grpc.NewServer()
		leader := slowLeader{asked: make(chan struct{}), may: make(chan struct{})}
		close(leader.may)
		pb.RegisterControlServer(g, leader)
		go g.Serve(listener)
		defer g.Stop()
		var back atomic.Bool
		f, err := New(func() bool { return false }, func() string { return "leader" }, &machine.Identity{},
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
				if !back.Load() {
					return nil, errors.New("connection refused")
				}
				return listener.DialContext(ctx)
			}))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		promote := func() error {
			_, err := f.Unary(t.Context(), &pb.ObjectRequest{}, &grpc.UnaryServerInfo{FullMethod: pb.Control_Promote_FullMethodName}, nil)
			return err
		}
		if promote() == nil {
			t.Fatal("a leader that is away has answered")
		}
		time.Sleep(10 * time.Minute) // virtual
		back.Store(true)
		time.Sleep(2 * time.Second) // virtual
		if err := promote(); err != nil {
			t.Error(err)
		}
	})
}
