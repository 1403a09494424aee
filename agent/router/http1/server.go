package http1

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/router/clients"
)

// Server serves the connections that it has taken over from net/http.
type Server struct {
	first   int           // requests that net/http serves first
	idle    time.Duration // how long a connection stays open between two requests
	closing atomic.Bool
	open    sync.WaitGroup // connections that were taken, and those that are about to be

	mu sync.Mutex

	conns       map[*conn]struct{}
	disconnects *disconnectWatcher // nil until it is needed
	over        bool               // the time for open requests
}

// NewServer returns a server. net/http serves the first requests of each connection, and an idle one stays open for at
// least the given time.
func NewServer(first int, idle time.Duration) *Server {
	return &Server{first: first, idle: idle, conns: make(map[*conn]struct{})}
}

// Take takes over the connection of a request if that is simple, and serves it with h until it ends or goes back to
// net/http. Otherwise it returns false, and the caller must answer.
func (s *Server) Take(w http.ResponseWriter, r *http.Request, h http.HandlerFunc) bool {
	if r.ProtoMajor != 1 || r.ProtoMinor != 1 {
		return false
	}
	socket, requests := clients.Socket(r)
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	if socket == nil || requests <= s.first || server == nil || !simple(r) || !s.begin() {
		return false
	}
	defer s.open.Done()
	nc, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return false
	}
	if early, _ := rw.Reader.Peek(rw.Reader.Buffered()); len(early) > 0 {
		nc = clients.Unread(nc, bytes.Clone(early))
	}
	*rw.Reader, *rw.Writer = bufio.Reader{}, bufio.Writer{} // net/http would keep their memory until the end
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	c := &conn{Conn: nc, socket: socket, server: s, handler: h, http: server}
	c.template = (&http.Request{Proto: r.Proto, ProtoMajor: 1, ProtoMinor: 1, RemoteAddr: r.RemoteAddr, TLS: r.TLS}).
		WithContext(ctx)
	c.out = ResponseWriter{conn: c, header: make(http.Header)}
	c.client.cancel, c.client.stop = cancel, c.client.alone
	defer s.add(c)()
	c.serve(r.WithContext(ctx))
	return true
}

// begin reports whether the server can take a connection. It then waits for it.
func (s *Server) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.disconnects == nil {
		s.disconnects, _ = newDisconnectWatcher() // fails if there are too many open files; net/http goes on then
	}
	if s.disconnects == nil || s.closing.Load() {
		return false
	}
	s.open.Add(1)
	return true
}

// add adds a connection. The caller must call remove.
func (s *Server) add(c *conn) (remove func()) {
	unwatch := s.disconnects.watch(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
	if s.over {
		c.abort()
	}
	return func() {
		unwatch()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	}
}

// Open returns the number of connections that the server has now.
func (s *Server) Open() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// Shutdown closes idle connections and waits for open requests. When ctx ends, it closes all connections.
func (s *Server) Shutdown(ctx context.Context) {
	s.mu.Lock()
	s.closing.Store(true)
	if s.disconnects != nil {
		defer s.disconnects.close()
	}
	for c := range s.conns {
		if c.idle.Load() {
			_ = c.SetReadDeadline(time.Unix(1, 0))
		}
	}
	s.mu.Unlock()
	defer context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.over = true
		for c := range s.conns {
			c.abort()
		}
	})()
	s.open.Wait()
}

// abort ends the connection and its request. Close would wait for the goroutine of the connection.
func (c *conn) abort() {
	c.client.leave()
	_ = c.SetDeadline(time.Unix(1, 0))
}

// giveBack lets net/http serve a connection, beginning with what was read from it already.
func (c *conn) giveBack() {
	unread, _ := c.buffers.in.Peek(c.buffers.in.Buffered())
	_ = c.SetReadDeadline(time.Time{})
	l := &once{conn: clients.Unread(c.Conn, bytes.Clone(unread)), addr: c.LocalAddr()}
	_ = c.http.Serve(l) // returns at once, with the error of the second Accept
	if l.conn != nil {  // the server has ended
		_ = c.Close()
	}
}

// once is a listener with one connection.
type once struct {
	conn net.Conn
	addr net.Addr
}

// Accept implements net.Listener.
func (l *once) Accept() (net.Conn, error) {
	c := l.conn
	l.conn = nil
	if c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}

// Close implements net.Listener.
func (l *once) Close() error { return nil }

// Addr implements net.Listener.
func (l *once) Addr() net.Addr { return l.addr }
