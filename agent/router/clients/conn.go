package clients

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"slipway/agent/router/sockets"
)

// How long a connection stays open for what a client still sends after its response.
const (
	lingerTotal = 30 * time.Second
	lingerStall = 5 * time.Second // without data in that time
)

// connKey is the context key of a client's connection.
type connKey struct{}

// served is a connection that net/http serves.
type served struct {
	net.Conn
	requests int // over HTTP/1, one after another
}

// Context returns the context of the requests on a connection, for http.Server.ConnContext.
func Context(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, &served{Conn: c})
}

// of returns the connection of a request, below TLS and the PROXY protocol, or nil.
func of(r *http.Request) (*served, *conn) {
	s, _ := r.Context().Value(connKey{}).(*served)
	if s == nil {
		return nil, nil
	}
	c := s.belowTLS()
	if i, ok := c.(*proxyConn); ok {
		c = i.socket
	}
	own, _ := c.(*conn)
	return s, own
}

// belowTLS returns the connection that the listener has accepted.
func (s *served) belowTLS() net.Conn {
	c := s.Conn
	if u, ok := c.(unread); ok {
		c = u.below()
	}
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return c
}

// Socket returns the socket of the client of an HTTP/1 request, or nil if it is none of a Set. requests is how many
// there were since net/http began to serve it, with this one.
func Socket(r *http.Request) (socket *sockets.Conn, requests int) {
	s, c := of(r)
	if c == nil {
		return nil, 0
	}
	s.requests++
	return c.Conn, s.requests
}

// conn extends its write deadline as it writes, but seldom enough that this costs nothing.
type conn struct {
	*sockets.Conn
	clients *Set
	last    atomic.Int64 // last change of the deadline, in Unix nanoseconds
	gone    atomic.Bool
	lingers atomic.Bool                   // see Linger
	turns   *sockets.Turns                // nil after the first bytes
	batch   atomic.Pointer[sockets.Batch] // nil before the first HTTP/2 request
}

// Read implements net.Conn. To parse the first messages of many clients takes milliseconds. Without a turn, that would
// hold up requests, and count as their time.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if turns := c.turns; turns != nil && n > 0 {
		c.turns = nil
		turns.Wait()
	}
	return n, err
}

// Linger makes Close wait for a client that may still be sending after it got its response. If the connection
// were closed at once, the client could get a reset before it has read the response.
func Linger(r *http.Request) {
	if _, c := of(r); c != nil {
		c.lingers.Store(true)
	}
}

// Close implements net.Conn.
func (c *conn) Close() error {
	if c.gone.CompareAndSwap(false, true) {
		if c.draining() {
			_ = c.batch.Load().Flush()
		}
		if c.lingers.Load() && c.CloseWrite() == nil {
			c.discardInput()
		}
		c.clients.open.Add(-1)
		<-c.clients.slots
	}
	return c.Conn.Close()
}

// discardInput discards what the client still sends, until it closes its side (RFC 9112 §9.6) or the linger limits
// pass.
func (c *conn) discardInput() {
	buf := sockets.GetBuffer()
	defer sockets.PutBuffer(buf)
	for end := time.Now().Add(lingerTotal); ; {
		now := time.Now()
		_ = c.SetReadDeadline(now.Add(min(lingerStall, end.Sub(now))))
		if _, err := c.Read((*buf)[:cap(*buf)]); err != nil {
			return
		}
	}
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	if b := c.batch.Load(); b != nil {
		return b.Write(p)
	}
	c.extend()
	return c.Conn.Write(p)
}

// ReadFrom implements io.ReaderFrom. It copies with Write, so that the deadline is extended.
func (c *conn) ReadFrom(src io.Reader) (int64, error) {
	return io.Copy(struct{ io.Writer }{c}, src)
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	c.changed(t)
	return c.Conn.SetDeadline(t)
}

// SetWriteDeadline implements net.Conn. TLS ends the deadline before it closes, which would cut off the last batch.
func (c *conn) SetWriteDeadline(t time.Time) error {
	if c.draining() {
		return nil
	}
	c.changed(t)
	return c.Conn.SetWriteDeadline(t)
}

// changed keeps the next writes from extending a deadline that was just set. If there is none now, as after each
// request of net/http, the next write sets one.
func (c *conn) changed(deadline time.Time) {
	if deadline.IsZero() {
		c.last.Store(0)
		return
	}
	c.last.Store(time.Now().UnixNano())
}

func (c *conn) extend() {
	now := time.Now()
	if last := c.last.Load(); now.UnixNano()-last < int64(c.clients.cfg.Stall/4) {
		return
	}
	c.last.Store(now.UnixNano())
	_ = c.Conn.SetWriteDeadline(now.Add(c.clients.cfg.Stall))
}
