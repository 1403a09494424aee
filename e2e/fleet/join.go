package fleet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
)

// join lets n nodes join the rack, each with its own key and certificate. Unlike real nodes, they share one connection
// for joining, and keep their certificates in memory.
func (f *Fleet) join(ctx context.Context, n int) error {
	token, err := os.ReadFile(f.rack.File("join-agent.token"))
	if err != nil {
		return err
	}
	secret, _, err := machine.ParseJoinToken(string(token))
	if err != nil {
		return err
	}
	trust, err := machine.NewTrust([]byte(f.access.CA))
	if err != nil {
		return err
	}
	conn, err := client.NewConn(f.addrs(), grpc.WithTransportCredentials(credentials.NewTLS(trust.Client())),
		grpc.WithNoProxy())
	if err != nil {
		return err
	}
	defer conn.Close()
	first := len(f.agents)
	f.agents = append(f.agents, make([]*agent, n)...)
	var group errgroup.Group
	group.SetLimit(4 * runtime.NumCPU())
	for i := first; i < first+n; i++ {
		group.Go(func() (err error) {
			f.agents[i], err = f.admit(ctx, pb.NewMachinesClient(conn), secret, i)
			return err
		})
	}
	return group.Wait()
}

// addrs returns the addresses of all servers.
func (f *Fleet) addrs() []string { return append([]string{f.access.Addr}, f.access.Others...) }

// admit lets one node join.
func (f *Fleet) admit(ctx context.Context, machines pb.MachinesClient, secret string, i int) (*agent, error) {
	key, request, err := machine.NewRequest()
	if err != nil {
		return nil, err
	}
	id := fmt.Sprintf("n%06d", i)
	reply, err := machines.Join(ctx, &pb.JoinRequest{Role: machine.RoleAgent, Id: id, Host: []string{"127.0.0.1"},
		Token: secret, Request: request})
	if err != nil {
		return nil, fmt.Errorf("node %s joins: %w", id, pb.FromError(err))
	}
	cert := tls.Certificate{PrivateKey: key}
	for rest := reply.Certificate.Chain; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		cert.Certificate = append(cert.Certificate, block.Bytes)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(reply.Certificate.Trust)
	a := &agent{fleet: f, id: api.NodeID(id), wake: make(chan struct{}, 1), has: map[api.ProcessID]held{},
		pending: map[string][]byte{}, sent: map[uint64]map[string][]byte{}}
	conf := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{cert},
		RootCAs: pool, ServerName: "localhost"}
	servers := f.cfg.Servers
	if servers == nil {
		servers = f.addrs()
	}
	a.conn, err = client.NewConn(servers, grpc.WithTransportCredentials(credentials.NewTLS(conf)), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)), grpc.WithContextDialer(a.dial),
		grpc.WithReadBufferSize(8<<10), grpc.WithWriteBufferSize(8<<10))
	return a, err
}

// dial opens a connection that stops working when the machine loses its power.
func (a *agent) dial(ctx context.Context, addr string) (net.Conn, error) {
	if a.dead.Load() {
		return nil, errors.New("the machine has no power")
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	l := &line{TCPConn: conn.(*net.TCPConn), agent: a}
	a.lines = append(a.lines, l)
	return l, nil
}

// losePower cuts all of the machine's connections. The session need not use the newest one: if a server is slow to
// accept a connection, the client dials the other servers too, and keeps the connection that is ready first.
func (a *agent) losePower() (err error) {
	a.dead.Store(true)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, l := range a.lines {
		err = errors.Join(err, l.cut())
	}
	return err
}

// line is a connection of a machine. When the machine loses its power, the server receives nothing more, not even an
// answer to the probes of its kernel.
type line struct {
	*net.TCPConn
	agent   *agent
	writing sync.Mutex
}

// cut lets the kernel drop everything that arrives. Before that, it waits until all that was sent is acknowledged. The
// kernel would repeat the rest for a long time, and so show the server that the machine is there.
func (l *line) cut() error {
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	drop := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}} // accept 0 bytes
	if failed := raw.Control(func(fd uintptr) {
		for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) { // polls
			if unacknowledged, _ := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ); unacknowledged == 0 {
				break
			}
		}
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &drop)
	}); errors.Is(failed, net.ErrClosed) {
		return nil // it has ended, so nothing arrives anyway
	} else if failed != nil {
		return failed
	}
	return err
}

// Write sends data. Without power, the data is lost.
func (l *line) Write(b []byte) (int, error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.agent.dead.Load() {
		return len(b), nil
	}
	return l.TCPConn.Write(b)
}

// Read receives data. Without power, it discards everything.
func (l *line) Read(b []byte) (int, error) {
	for {
		n, err := l.TCPConn.Read(b)
		if !l.agent.dead.Load() {
			return n, err
		}
		if err != nil {
			<-l.agent.fleet.ctx.Done()
			return 0, err
		}
	}
}

// Close closes the connection. Without power, it stays open until the fleet ends.
func (l *line) Close() error {
	if l.agent.dead.Load() && l.agent.fleet.ctx.Err() == nil {
		return nil
	}
	return l.TCPConn.Close()
}

var _ net.Conn = (*line)(nil)

// handshakes is how many nodes connect at the same time.
const handshakes = 64

// retry is the pause before an agent attaches again.
const retry = 200 * time.Millisecond
