package router

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
)

// rotating refuses the first stream of some connections, like a server that closes connections after a while
// (MaxConnectionAge). The stream arrives when the server has already announced the end.
type rotating struct {
	net.Listener
	refusals atomic.Int64
}

// Accept implements net.Listener.
func (l *rotating) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || l.refusals.Add(-1) < 0 {
			return c, err
		}
		go sayGoodbye(c)
	}
}

func sayGoodbye(c net.Conn) {
	defer c.Close()
	io.ReadFull(c, make([]byte, len(http2.ClientPreface)))
	framer := http2.NewFramer(c, c)
	framer.WriteSettings()
	for {
		f, err := framer.ReadFrame()
		if err != nil {
			return
		}
		if f.Header().Type == http2.FrameData { // the call has begun to send its body
			framer.WriteGoAway(0, http2.ErrCodeNo, nil)
		}
	}
}

// TestRotatedConnections: if a server refuses a call because it closes the connection, the router sends the call again,
// with everything that the client has sent.
func TestRotatedConnections(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })}
	server.Protocols.SetUnencryptedHTTP2(true)
	listener := &rotating{Listener: l}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	for _, size := range []int{1, 1000, 60_000} {
		g := newRig(t)
		rt := routeTo(l.Addr().String())
		rt.Scheme = api.SchemeGRPC
		g.apply(rt)
		listener.refusals.Store(2)
		want := strings.Repeat("x", size)
		if resp, body := g.do("POST", "/", strings.NewReader(want)); resp.StatusCode != 200 || body != want {
			t.Errorf("%d bytes: %s, %d bytes", size, resp.Status, len(body))
		}
	}
}

// backlog buffers what one side of a pipe writes, so that Write does not wait for the other side.
type backlog chan []byte

// Write implements io.Writer.
func (b backlog) Write(p []byte) (int, error) { b <- bytes.Clone(p); return len(p), nil }

// TestQuietStream: the router sends no pings on a stream without messages. gRPC servers close the connection of a
// client that sends more than one ping in five minutes.
func TestQuietStream(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		var pings atomic.Int64
		said := make(backlog, 100)
		go func() {
			for b := range said {
				theirs.Write(b)
			}
		}()
		go func() {
			defer close(said)
			io.ReadFull(theirs, make([]byte, len(http2.ClientPreface)))
			framer := http2.NewFramer(said, theirs)
			framer.WriteSettings()
			for {
				f, err := framer.ReadFrame()
				if err != nil {
					return
				}
				switch f := f.(type) {
				case *http2.PingFrame:
					pings.Add(1)
					framer.WritePing(true, f.Data)
				case *http2.SettingsFrame:
					if !f.IsAck() {
						framer.WriteSettingsAck()
					}
				case *http2.HeadersFrame:
					var block bytes.Buffer
					hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: ":status", Value: "200"})
					framer.WriteHeaders(http2.HeadersFrameParam{StreamID: f.StreamID, BlockFragment: block.Bytes(), EndHeaders: true})
				}
			}
		}()
		transport := newGRPCTransport()
		transport.DialContext = func(_ context.Context, _, _ string) (net.Conn, error) { return ours, nil }
		req, err := http.NewRequest("POST", "http://app.test/watch", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // virtual time
		if n := pings.Load(); n != 0 {
			t.Errorf("%d pings in an hour", n)
		}
		resp.Body.Close()
		ours.Close()
		theirs.Close()
		transport.CloseIdleConnections()
	})
}

// slow serves streams with a pause after each message, and never answers a single call.
type slow struct {
	grpc_health_v1.UnimplementedHealthServer
	silence time.Duration
}

func (slow) Check(ctx context.Context, _ *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (s slow) Watch(_ *grpc_health_v1.HealthCheckRequest, stream grpc_health_v1.Health_WatchServer) error {
	for range 2 {
		if err := stream.Send(&grpc_health_v1.HealthCheckResponse{Status: 1}); err != nil {
			return err
		}
		time.Sleep(s.silence) // the stream must be silent for this long
	}
	return nil
}

// TestSilentStream: a gRPC stream may be silent for longer than the timeout for an answer. It ends at its own limit
// for silence, and so does a call without an answer.
func TestSilentStream(t *testing.T) {
	need.Time(t)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, slow{silence: 4 * time.Second})
	go server.Serve(l)
	t.Cleanup(server.Stop)
	for _, c := range []struct {
		silence time.Duration
		hears   int
	}{{0, 2}, {2 * time.Second, 1}} {
		g := newRig(t)
		rt := routeTo(l.Addr().String())
		rt.Scheme, rt.Timeout, rt.WebSocketTimeout = api.SchemeGRPC, 2*time.Second, c.silence
		g.apply(rt)
		cc, err := grpc.NewClient("passthrough:///"+g.router.HTTPAddr(), grpc.WithAuthority("app.test"), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		defer cc.Close()
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		client := grpc_health_v1.NewHealthClient(cc)
		stream, err := client.Watch(ctx, &grpc_health_v1.HealthCheckRequest{})
		if err != nil {
			t.Fatal(err)
		}
		heard := 0
		for ; ; heard++ {
			if _, err = stream.Recv(); err != nil {
				break
			}
		}
		if heard != c.hears || (err == io.EOF) != (c.hears == 2) {
			t.Errorf("silence limit %s: %d messages, then %v, want %d", c.silence, heard, err, c.hears)
		}
		if c.silence == 0 {
			continue
		}
		if _, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{}); err == nil || ctx.Err() != nil {
			t.Errorf("a call that is never answered ended with %v", err)
		}
	}
}
