package forward

import (
	"crypto/tls"
	"net"
	"runtime"

	"google.golang.org/grpc/credentials"
)

// handshakes limits TLS handshakes, so that a new leader has processor time for its other work: all agents connect to
// it at once, and if it did only handshakes, it would soon lose the leadership. At most half of the processors compute
// handshakes at any time. A handshake that waits for the other end does not count.
type handshakes struct {
	credentials.TransportCredentials
	turns chan struct{} // semaphore: an element for each handshake that computes
}

// NewHandshakes returns credentials that limit how many TLS handshakes are computed at the same time.
func NewHandshakes(c credentials.TransportCredentials) credentials.TransportCredentials {
	return handshakes{TransportCredentials: c, turns: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}
}

// caller is what is known of the other end of a connection.
type caller struct {
	credentials.TLSInfo
	socket net.Conn
}

// ConnectionState returns the other end's certificates.
func (c caller) ConnectionState() tls.ConnectionState { return c.State }

// NetConn returns the connection beneath TLS.
func (c caller) NetConn() net.Conn { return c.socket }

// ServerHandshake implements credentials.TransportCredentials. The information it returns has the methods of caller.
func (h handshakes) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	in := &handshakeConn{Conn: raw, turns: h.turns}
	h.turns <- struct{}{}
	defer func() {
		in.over = true
		<-h.turns
	}()
	conn, info, err := h.TransportCredentials.ServerHandshake(in)
	if secured, ok := info.(credentials.TLSInfo); ok {
		info = caller{secured, raw}
	}
	return conn, info, err
}

// Clone returns credentials that share the limit.
func (h handshakes) Clone() credentials.TransportCredentials {
	return handshakes{TransportCredentials: h.TransportCredentials.Clone(), turns: h.turns}
}

// handshakeConn is a connection that releases its place in the semaphore while it waits for data, until its handshake
// is over.
type handshakeConn struct {
	net.Conn
	turns chan struct{}
	over  bool // written before anyone else has the connection
}

// Read releases the place in the semaphore while it waits.
func (g *handshakeConn) Read(b []byte) (int, error) {
	if g.over {
		return g.Conn.Read(b)
	}
	<-g.turns
	defer func() { g.turns <- struct{}{} }()
	return g.Conn.Read(b)
}
