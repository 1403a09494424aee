package virtual

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"google.golang.org/grpc/test/bufconn"
)

// Network replaces TCP in a test in virtual time, where the clock stands still while a goroutine waits for a real
// socket. Addresses are IP:port. The zero value is a network on which nothing listens.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	conns     []net.Conn
}

// socketBuffer is how many bytes a connection holds in each direction before a write blocks.
const socketBuffer = 64 << 10

// Listen is like net.Listen. The address is free again when the listener is closed.
func (n *Network) Listen(addr string) (net.Listener, error) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[addr] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: syscall.EADDRINUSE}
	}
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
	}
	l := &listener{Listener: bufconn.Listen(socketBuffer), addr: net.TCPAddrFromAddrPort(parsed)}
	l.release = sync.OnceFunc(func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.listeners, addr)
	})
	n.listeners[addr] = l
	return l, nil
}

// Dial connects to a listener. Like the kernel, it refuses the connection if there is none.
func (n *Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[addr]
	n.mu.Unlock()
	if l == nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	conn, err := l.DialContext(ctx)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns = append(n.conns, conn)
	return conn, nil
}

// Disconnect closes all connections, as the kernel does when a program exits.
func (n *Network) Disconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.conns {
		conn.Close()
	}
	n.conns = nil
}

type listener struct {
	*bufconn.Listener
	addr    net.Addr
	release func()
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.addr }

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, net.ErrClosed // bufconn has no other error
	}
	return conn, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.release()
	return l.Listener.Close()
}
