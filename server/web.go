package server

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api/machine"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/console"
	"slipway/server/convox"
	"slipway/server/git"
	"slipway/server/httpapi"
	"slipway/server/peers/forward"
)

// memoryListener is an in-memory listener. The REST API calls the gRPC server of this process through it, so that its
// calls are authorised, forwarded to the leader and audited like all others.
type memoryListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newMemoryListener() *memoryListener {
	return &memoryListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *memoryListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (*memoryListener) Addr() net.Addr { return memoryAddr{} }

type memoryAddr struct{}

func (memoryAddr) Network() string { return "inside" }
func (memoryAddr) String() string  { return "inside" }

// dial connects to the server of the listener.
func (l *memoryListener) dial(ctx context.Context, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// openSelfConn connects this process to its own gRPC server.
func (s *Server) openSelfConn() (err error) {
	s.selfListener = newMemoryListener()
	s.selfConn, err = grpc.NewClient("passthrough:///inside", grpc.WithContextDialer(s.selfListener.dial),
		grpc.WithNoProxy(), grpc.WithTransportCredentials(credentials.NewTLS(s.identity.Client(machine.RoleServer))),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(forward.MessageMax), grpc.MaxCallSendMsgSize(forward.MessageMax)))
	if err != nil {
		return fmt.Errorf("connect to this server: %w", err)
	}
	return nil
}

// routes returns the handler of the HTTPS listener.
func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/v2/", s.authenticateMachines(s.hideForeignTags(s.registry)))
	s.routePeers(mux)
	mux.Handle("GET /metrics", s.authorizeMetrics(promhttp.HandlerFor(s.cfg.Metrics, promhttp.HandlerOpts{})))
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		if _, addr := s.store.Leader(); addr == "" {
			http.Error(w, "the rack has no leader", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET "+console.SchemaPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/schema+json")
		_, _ = w.Write(manifest.Schema()) // fails only if the client has left
	})
	mux.Handle(console.Path, console.New(console.Config{Conn: s.selfConn, Now: time.Now,
		Log: s.cfg.Log.With("part", "console"), Uploads: filepath.Join(s.cfg.Dir, "console"),
		Manual: s.cfg.Manual}))
	mux.Handle("POST "+git.HookPath, s.git.Hooks(s.passHint))
	mux.HandleFunc("GET "+state.PreviewGuardPath, s.control.GuardPreviews)
	mux.Handle(httpapi.Path, httpapi.New(s.selfConn))
	mux.Handle("/", convox.New(convox.Config{
		Conn: s.selfConn, Sources: sourceFiles{s.sources, s}, Now: time.Now, Log: s.cfg.Log.With("part", "rest"),
	}))
	return onlyConsole(func() state.Rack { return s.store.View().Rack() }, mux)
}
