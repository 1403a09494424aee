// Package clients accepts the connections of the router's clients, and tells who sent a request. Trusted proxies in
// front of the router, such as load balancers, may say for whom they sent it.
//
// It limits how many connections there are, and how long a client may stop reading.
package clients

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/router/sockets"
)

// Config has what is the same for all clients.
type Config struct {
	Max        int            // open connections; more wait in the kernel's accept queue
	Stall      time.Duration  // without progress in a write
	HeaderRead time.Duration  // for the header of the PROXY protocol
	Proxies    []netip.Prefix // networks of the trusted proxies
	// ProxiesSetProto means that they set X-Forwarded-Proto also on connections with the PROXY protocol.
	ProxiesSetProto bool
}

// Set has the open connections of all listeners.
type Set struct {
	cfg   Config
	slots chan struct{} // has one element per open connection
	open  atomic.Int64
	// abandoned is set by Abandon.
	abandoned atomic.Bool
}

// New returns a Set without connections.
func New(cfg Config) *Set { return &Set{cfg: cfg, slots: make(chan struct{}, cfg.Max)} }

// Open returns the number of open connections.
func (s *Set) Open() int { return int(s.open.Load()) }

// Listener returns a listener that accepts the connections of l for the Set.
func (s *Set) Listener(l net.Listener) net.Listener {
	return &listener{Listener: l, clients: s, closed: make(chan struct{})}
}

// TLSListener is Listener for clients that begin with a handshake. The first read of each waits for its turn.
func (s *Set) TLSListener(l net.Listener, turns *sockets.Turns) net.Listener {
	return &listener{Listener: l, clients: s, turns: turns, closed: make(chan struct{})}
}

// listener accepts connections for a Set.
type listener struct {
	net.Listener
	clients *Set
	turns   *sockets.Turns // nil without TLS
	closed  chan struct{}
	once    sync.Once
}

// Accept implements net.Listener. Clients above the limit wait in the kernel's accept queue.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case l.clients.slots <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.clients.slots
		return nil, err
	}
	socket, err := sockets.New(c.(*net.TCPConn))
	if err != nil { // only if it is closed
		_ = c.Close()
		<-l.clients.slots
		return nil, err
	}
	l.clients.open.Add(1)
	from := &conn{Conn: socket, clients: l.clients, turns: l.turns}
	if len(l.clients.cfg.Proxies) > 0 {
		return l.clients.wrapProxyConn(from), nil
	}
	return from, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}
