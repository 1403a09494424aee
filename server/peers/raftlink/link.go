package raftlink

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/api/machine"
	"slipway/raftstore"
	"slipway/raftstore/failover"
)

const (
	// greeting starts a connection between servers; the epoch follows.
	greeting = "slipway-raft/1 "
	// greetingMax is the longest time for the TLS handshake and the greeting, greetingSize the longest greeting in
	// bytes.
	greetingMax  = 10 * time.Second
	greetingSize = 256
)

// Link carries Raft between the servers of one rack. Both ends have certificates of servers of the rack, and the same
// epoch. It implements raft.StreamLayer.
type Link struct {
	listener net.Listener
	connect  Dial
	identity *machine.Identity
	epoch    string
	log      *slog.Logger

	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once

	mu           sync.Mutex
	peerCheck    func(machine.Name) error  // see SetPeerCheck; nil admits all
	claimHandler func(failover.Claim) bool // see SetClaimHandler; nil agrees with none
	live         map[*bufferedConn]bool
	known        map[netip.Addr]bool // from which servers have connected
}

var _ raft.StreamLayer = (*Link)(nil)

// Dial opens a connection to another server, as net.Dialer.DialContext does.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// New serves Raft on a listener. epoch is the one in the data directory.
func New(l net.Listener, dial Dial, identity *machine.Identity, epoch string, log *slog.Logger) *Link {
	k := &Link{listener: l, connect: dial, identity: identity, epoch: epoch, log: log, accepted: make(chan net.Conn),
		closed: make(chan struct{}), live: map[*bufferedConn]bool{}, known: map[netip.Addr]bool{}}
	go k.serve()
	return k
}

// SetPeerCheck sets an additional check of every server that connects: it knows which servers were removed.
func (k *Link) SetPeerCheck(check func(machine.Name) error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.peerCheck = check
}

// Recheck closes the connections that would be refused now: their certificate has expired, the CA that signed
// it is no longer trusted, or the server was removed.
func (k *Link) Recheck() {
	k.mu.Lock()
	live := slices.Collect(maps.Keys(k.live))
	k.mu.Unlock()
	for _, g := range live {
		s := g.Conn.(*tls.Conn).ConnectionState()
		err := k.identity.Check(s)
		if name, named := machine.NameOf(s.PeerCertificates[0]); err == nil && named {
			err = k.checkPeer(name)
		}
		if err != nil {
			k.log.Info("connection of a server ended", "from", g.RemoteAddr().String(), "err", err)
			g.Close()
		}
	}
}

// checkPeer returns an error if a server must not connect.
func (k *Link) checkPeer(name machine.Name) error {
	k.mu.Lock()
	admits := k.peerCheck
	k.mu.Unlock()
	if admits == nil {
		return nil
	}
	return admits(name)
}

// track registers a connection for Recheck until it is closed.
func (k *Link) track(g *bufferedConn) *bufferedConn {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.live[g] = true
	if peer, err := netip.ParseAddrPort(g.RemoteAddr().String()); err == nil {
		k.known[peer.Addr()] = true
	}
	return g
}

// Knows reports whether a server has had an address. One with several may call from another than it listens on.
func (k *Link) Knows(addr netip.Addr) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.known[addr]
}

// Transport returns a transport for a Store over the link.
func (k *Link) Transport() raft.Transport {
	return raftstore.NewTransport(k, k.log)
}

func (k *Link) serve() {
	for {
		conn, err := k.listener.Accept()
		if err != nil {
			select {
			case <-k.closed:
				return
			case <-time.After(100 * time.Millisecond): // for example, out of file descriptors
				continue
			}
		}
		go func() {
			greeted, err := k.handshake(conn)
			if err != nil && !errors.Is(err, io.EOF) { // EOF: another server only checked whether this one listens
				k.log.Warn("connection of a server refused", "from", conn.RemoteAddr().String(), "err", err)
			}
			if err != nil || greeted == nil {
				conn.Close()
				return
			}
			select {
			case k.accepted <- greeted:
			case <-k.closed:
				greeted.Close()
			}
		}()
	}
}

// handshake authenticates a new connection and answers its greeting. It returns nil if the connection was only for a
// claim, which it has answered.
func (k *Link) handshake(raw net.Conn) (net.Conn, error) {
	if err := raw.SetDeadline(time.Now().Add(greetingMax)); err != nil {
		return nil, err
	}
	conn := tls.Server(raw, k.identity.Server())
	if err := conn.Handshake(); err != nil {
		return nil, err
	}
	peer, known := machine.Peer(conn.ConnectionState())
	if !known || peer.Role != machine.RoleServer {
		return nil, api.Errorf(api.CodeDenied, "only servers of the rack speak Raft, this is %q", peer)
	}
	if err := k.checkPeer(peer); err != nil {
		return nil, err
	}
	g := k.newConn(conn)
	line, err := g.line()
	if err != nil {
		return nil, err
	}
	epoch, claims := strings.CutPrefix(line, claimGreeting)
	if !claims {
		var raft bool
		if epoch, raft = strings.CutPrefix(line, greeting); !raft {
			return nil, api.Errorf(api.CodeInvalid, "%s greets with %.40q", peer, line)
		}
	}
	answer := "ok"
	if epoch != k.epoch {
		answer = "epoch " + k.epoch
	}
	if _, err := fmt.Fprintln(conn, answer); err != nil {
		return nil, err
	}
	if epoch != k.epoch {
		return nil, k.epochError(peer.ID, epoch)
	}
	if claims {
		return nil, k.answer(g)
	}
	return k.track(g), raw.SetDeadline(time.Time{})
}

// epochError returns the error for a server with another epoch: the rack was recovered without one of the two.
func (k *Link) epochError(peer, epoch string) error {
	if raftstore.NewerEpoch(epoch, k.epoch) {
		return api.Errorf(api.CodeDenied,
			"the rack was recovered without this server (epoch %s, here %s); empty its data directory and join it again", epoch,
			k.epoch)
	}
	return api.Errorf(api.CodeDenied,
		"server %s is from before the rack was recovered (epoch %s, here %s); empty its data directory and join it again", peer,
		epoch, k.epoch)
}

// Dial connects to another server.
func (k *Link) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	g, err := k.dial(ctx, string(addr), greeting)
	if err != nil {
		return nil, err
	}
	if err := g.SetDeadline(time.Time{}); err != nil {
		g.Close()
		return nil, fmt.Errorf("reach the server at %s: %w", addr, err)
	}
	return k.track(g), nil
}

// dial connects to a server and sends a greeting. The connection has the deadline of ctx.
func (k *Link) dial(ctx context.Context, addr, greeting string) (*bufferedConn, error) {
	conn, err := k.dialTLS(ctx, addr)
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		err = fmt.Errorf("%w; it answers only the servers of its rack: if this one was removed, or the rack was recovered "+
			"without this server, empty its data directory and join it again", err)
	}
	if err != nil {
		return nil, fmt.Errorf("reach the server at %s: %w", addr, err)
	}
	g := k.newConn(conn)
	if err := k.greet(ctx, g, greeting); err != nil {
		conn.Close()
		return nil, fmt.Errorf("reach the server at %s: %w", addr, err)
	}
	return g, nil
}

func (k *Link) dialTLS(ctx context.Context, addr string) (net.Conn, error) {
	plain, err := k.connect(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, k.identity.Client(machine.RoleServer))
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}

func (k *Link) greet(ctx context.Context, g *bufferedConn, greeting string) error {
	deadline, _ := ctx.Deadline()
	if err := g.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := fmt.Fprintln(g.Conn, greeting+k.epoch); err != nil {
		return err
	}
	line, err := g.line()
	if err != nil {
		return err
	}
	if epoch, other := strings.CutPrefix(line, "epoch "); other {
		return k.epochError("at the other end", epoch)
	}
	if line != "ok" {
		return api.Errorf(api.CodeInvalid, "it answers %.40q", line)
	}
	return nil
}

// Accept returns the next connection from another server.
func (k *Link) Accept() (net.Conn, error) {
	select {
	case conn := <-k.accepted:
		return conn, nil
	case <-k.closed:
		return nil, net.ErrClosed
	}
}

// Close closes the listener. The users of connections close them.
func (k *Link) Close() error {
	k.once.Do(func() { close(k.closed) })
	if err := k.listener.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// Addr returns the address of the listener.
func (k *Link) Addr() net.Addr { return k.listener.Addr() }

// bufferedConn is a connection with a buffered reader, because what follows the greeting may have been read with it.
type bufferedConn struct {
	net.Conn
	in   *bufio.Reader
	link *Link
}

func (k *Link) newConn(conn net.Conn) *bufferedConn {
	return &bufferedConn{Conn: conn, in: bufio.NewReader(conn), link: k}
}

// Close ends the connection.
func (g *bufferedConn) Close() error {
	g.link.mu.Lock()
	delete(g.link.live, g)
	g.link.mu.Unlock()
	return g.Conn.Close()
}

// Read reads what follows the greeting.
func (g *bufferedConn) Read(b []byte) (int, error) { return g.in.Read(b) }

// line reads one line of the greeting.
func (g *bufferedConn) line() (string, error) {
	var line []byte
	for len(line) < greetingSize {
		c, err := g.in.ReadByte()
		if err != nil {
			return "", err
		}
		if c == '\n' {
			return string(line), nil
		}
		line = append(line, c)
	}
	return "", api.Errorf(api.CodeInvalid, "the greeting is longer than %d bytes", greetingSize)
}
