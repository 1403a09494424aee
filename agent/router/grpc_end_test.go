package router

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"slipway/api"
)

// silentCall is a bidirectional stream whose client has sent one message, and keeps its send side open.
type silentCall struct {
	*rig
	process *http.Server
	stream  grpc.ClientStream
	result  chan error // what the handler of the process returns
	reset   func()     // makes the process reset the stream
}

// startSilentCall returns when the process has the message, and the client has the reply, if there is one.
func startSilentCall(t *testing.T, reply bool) *silentCall {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &silentCall{rig: newRig(t), result: make(chan error, 1)}
	arrived := make(chan struct{})
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		stream.RecvMsg(new(emptypb.Empty))
		if reply {
			stream.SendMsg(new(emptypb.Empty))
		}
		close(arrived)
		select {
		case err := <-c.result:
			return err
		case <-t.Context().Done():
			return nil
		}
	}))
	// grpc-go cannot reset a stream on demand, but net/http does when a write deadline has passed.
	c.process = &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.reset = func() { http.NewResponseController(w).SetWriteDeadline(time.Unix(1, 0)) }
		server.ServeHTTP(w, r)
	})}
	c.process.Protocols.SetUnencryptedHTTP2(true)
	go c.process.Serve(l)
	t.Cleanup(func() { c.process.Close() })
	rt := routeTo(l.Addr().String())
	rt.Scheme, rt.Timeout, rt.Drain = api.SchemeGRPC, time.Hour, time.Millisecond
	c.apply(rt)
	cc, err := grpc.NewClient("passthrough:///"+c.router.HTTPAddr(), grpc.WithAuthority("app.test"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cc.Close() })
	// A deadline would be sent to the process, which would then end the stream itself.
	ctx, cancel := context.WithCancel(t.Context())
	giveUp := time.AfterFunc(deadline, cancel)
	t.Cleanup(func() { giveUp.Stop() })
	if c.stream, err = cc.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/test.Chat/Talk"); err != nil {
		t.Fatal(err)
	}
	if err := c.stream.SendMsg(new(emptypb.Empty)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-arrived:
	case <-ctx.Done():
		t.Fatal("the call did not reach the process")
	}
	if reply {
		if err := c.stream.RecvMsg(new(emptypb.Empty)); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// TestStreamOfASilentClientEnds: however the side of the process ends, the client learns it without sending anything.
func TestStreamOfASilentClientEnds(t *testing.T) {
	t.Parallel()
	for _, way := range []struct {
		name string
		end  func(*testing.T, *silentCall)
		want codes.Code
	}{
		{"crash", func(_ *testing.T, c *silentCall) { c.process.Close() }, codes.Unavailable},
		{"reset", func(_ *testing.T, c *silentCall) { c.reset() }, codes.Unavailable},
		{"success", func(_ *testing.T, c *silentCall) { c.result <- nil }, codes.OK},
		{"error", func(_ *testing.T, c *silentCall) { c.result <- status.Error(codes.NotFound, "gone") }, codes.NotFound},
		{"drain limit", func(t *testing.T, c *silentCall) {
			c.apply(routeTo())
			eventually(t, "the drain limit", func() (bool, string) {
				open := c.router.Status().Draining
				return len(open) == 0, fmt.Sprint(open)
			})
			c.process.Close() // as the agent does
		}, codes.Unavailable},
	} {
		for _, reply := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, replied %t", way.name, reply), func(t *testing.T) {
				t.Parallel()
				c := startSilentCall(t, reply)
				way.end(t, c)
				err := c.stream.RecvMsg(new(emptypb.Empty))
				if err == nil {
					t.Fatal("got a message, want the end of the stream")
				}
				if err == io.EOF {
					err = nil
				}
				if status.Code(err) != way.want {
					t.Errorf("the stream ended with %v, want %s", err, way.want)
				}
			})
		}
	}
}
