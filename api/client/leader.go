package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
)

const (
	// redirectsMax is how often one call follows redirects to a new leader.
	redirectsMax = 3
	// retryMax is how long a call tries other servers if one cannot be reached, and retryWait the wait between two
	// attempts.
	retryMax  = 20 * time.Second
	retryWait = 100 * time.Millisecond
)

// Conn is a connection to the servers of a rack. It uses one server at a time, and follows the leader for calls that
// need it. It implements grpc.ClientConnInterface and is safe for concurrent use.
type Conn struct {
	options []grpc.DialOption

	mu    sync.Mutex
	addrs []string // the known addresses of servers
	addr  string
	conn  *grpc.ClientConn
	old   []*grpc.ClientConn // may still carry streams
	named *grpc.ClientConn   // leads to a server that another has named as the leader, until a call has tried it
}

// NewConn returns a connection to the first of the servers. It does not wait for a connection: the first call does.
func NewConn(addrs []string, options ...grpc.DialOption) (*Conn, error) {
	if len(addrs) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "no address of a server is given")
	}
	c := &Conn{options: options, addrs: slices.Clone(addrs)}
	return c, c.move(addrs[0])
}

// SetServers sets the current addresses of the servers. The existing connection stays.
func (c *Conn) SetServers(addrs []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(addrs) > 0 {
		c.addrs = slices.Clone(addrs)
	}
}

// Redial opens a new connection to the same server for future calls, because the caller has a new certificate. With
// end, it closes the old connections, because they are no longer valid. Otherwise their open streams continue.
func (c *Conn) Redial(end bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.connectLocked(c.addr); err != nil || !end {
		return err
	}
	for _, old := range c.old {
		_ = old.Close() // only ErrClientConnClosing, which is fine here
	}
	c.old = nil
	return nil
}

// move connects to another server.
func (c *Conn) move(addr string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if addr == c.addr {
		return nil
	}
	return c.connectLocked(addr)
}

// connectLocked connects to a server for future calls.
func (c *Conn) connectLocked(addr string) error {
	conn, err := c.open(addr)
	if err == nil {
		c.useLocked(addr, conn)
	}
	return err
}

// open returns a new connection to a server. It does not connect yet.
func (c *Conn) open(addr string) (*grpc.ClientConn, error) {
	conn, err := grpc.NewClient("passthrough:///"+addr, slices.Concat(connectionOptions(addr), c.options)...)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "connect to the rack at %s: %w", addr, err)
	}
	return conn, nil
}

// useLocked makes a connection the one for future calls.
func (c *Conn) useLocked(addr string, conn *grpc.ClientConn) {
	if c.conn != nil {
		c.old = append(c.old, c.conn)
	}
	for len(c.old) > oldMax { // their streams have ended or were replaced
		_ = c.old[0].Close() // only ErrClientConnClosing, which is fine here
		c.old = c.old[1:]
	}
	c.addr, c.conn = addr, conn
}

// Follow connects to the server that another has named as the leader. Calls do that by themselves, but streams do not.
func (c *Conn) Follow(addr string) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if addr != c.addr {
		err = c.connectLocked(addr)
	}
	c.named = c.conn
	return err
}

// tried records that a call has used a connection.
func (c *Conn) tried(conn *grpc.ClientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.named == conn {
		c.named = nil
	}
}

// oldMax is how many old connections stay open for their streams.
const oldMax = 4

// next connects to the server after the one at addr, unless another call has already done so. It reports whether there
// is another server to try.
func (c *Conn) next(addr string) bool {
	c.mu.Lock()
	i, n, moved := slices.Index(c.addrs, addr), len(c.addrs), c.addr != addr
	to := c.addrs[(i+1)%n]
	c.mu.Unlock()
	return moved || to != addr && c.move(to) == nil
}

func (c *Conn) current() (*grpc.ClientConn, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.conn, c.addr
}

// Close closes the connection and ends every call on it.
func (c *Conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, old := range c.old {
		_ = old.Close() // only ErrClientConnClosing, which is fine here
	}
	return c.conn.Close()
}

// Invoke implements grpc.ClientConnInterface. If a server is not the leader, the call follows its redirect. If a
// server cannot be reached, the call tries the others. Writes carry a request ID, so that a write whose answer was
// lost is not applied twice.
func (c *Conn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	began := time.Now()
	for redirects := 0; ; {
		conn, addr := c.reach(ctx)
		var trailer metadata.MD
		err := conn.Invoke(ctx, method, args, reply, append(opts, grpc.Trailer(&trailer))...)
		c.tried(conn)
		to := trailer.Get(pb.LeaderKey)
		switch code := status.Code(err); {
		case code == codes.Aborted && len(to) > 0 && redirects < redirectsMax:
			redirects++
			if err := c.Follow(to[0]); err != nil {
				return err
			}
		case code == codes.Unavailable && ctx.Err() == nil && time.Since(began) < retryMax && c.next(addr):
			select {
			case <-ctx.Done():
				return err
			case <-time.After(retryWait):
			}
		default:
			return err
		}
	}
}

// NewStream implements grpc.ClientConnInterface. If a server cannot be reached, it tries the next one. If an open
// stream breaks, its user must open a new one.
func (c *Conn) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	conn, addr := c.reach(ctx)
	stream, err := conn.NewStream(ctx, desc, method, opts...)
	for range len(c.known()) {
		if status.Code(err) != codes.Unavailable || ctx.Err() != nil || !c.next(addr) {
			break
		}
		conn, addr = c.reach(ctx)
		stream, err = conn.NewStream(ctx, desc, method, opts...)
	}
	return stream, err
}

func (c *Conn) known() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addrs
}
