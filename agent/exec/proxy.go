package exec

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"

	"slipway/api"
	"slipway/api/pb"
	"slipway/runtime"
)

// dialMax limits the wait for a connection to a program in a container.
const dialMax = 5 * time.Second

// proxy copies bytes between the client and a TCP port of a process, until both have closed their side or the process
// has closed the connection.
func (c *client) proxy(ctx context.Context, engine Engine, open *pb.Open) error {
	id, port := api.ProcessID(open.Process), open.Port
	pid, err := pidOf(ctx, engine, id)
	if err != nil {
		return err
	}
	conn, err := dialInside(ctx, fmt.Sprintf("/proc/%d/ns/net", pid), port)
	if err != nil {
		return api.Errorf(api.CodeConflict, "process %s does not accept connections to port %d: %w", id, port, err)
	}
	defer conn.Close()
	// If the container has ended, its PID may have been reused.
	if after, err := engine.Inspect(ctx, id); err != nil || after.Pid != pid || after.State != runtime.ContainerRunning {
		return api.Errorf(api.CodeConflict, "process %s ended meanwhile", id)
	}
	gather := time.Duration(open.GatherMs) * time.Millisecond
	return c.join(ctx, conn, gather, fmt.Sprintf("port %d of process %s", port, id))
}

// dial copies bytes between the client and an address that the server has chosen, such as that of a database at AWS. It
// connects as programs of the node do.
func (c *client) dial(ctx context.Context, addr string) error {
	conn, err := (&net.Dialer{Timeout: dialMax}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "this node cannot connect to %s: %w", addr, err).
			Because(api.ReasonCannotConnect)
	}
	defer conn.Close()
	return c.join(ctx, conn.(*net.TCPConn), 0, addr)
}

// join copies bytes between the client and a connection until both have closed their side.
func (c *client) join(ctx context.Context, conn *net.TCPConn, gather time.Duration, to string) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	go func() { // ends when Serve closes the client's input
		_, err := io.Copy(conn, c.stdin)
		c.stdin.CloseWithError(err) // further input is discarded
		_ = conn.CloseWrite()       // fails if the process closed it first
	}()
	if _, err := io.Copy(c.stdout(), &gatherer{from: conn, pause: min(gather, gatherMax)}); err != nil {
		return api.Errorf(api.CodeUnavailable, "the connection to %s broke: %w", to, err)
	}
	return c.exit(0)
}

// gatherMax limits the pause of a gatherer.
const gatherMax = time.Second

// gatherer pauses after a small read, so that the next one gets more. A database sends a message for each commit, and
// each would wake the agent and the leader. A sender that is faster than its reader causes no pause.
type gatherer struct {
	from  io.Reader
	pause time.Duration
	next  time.Time
}

// Read implements io.Reader.
func (g *gatherer) Read(p []byte) (int, error) {
	time.Sleep(time.Until(g.next)) // the socket collects more meanwhile
	n, err := g.from.Read(p)
	if n < len(p) {
		g.next = time.Now().Add(g.pause)
	}
	return n, err
}

// dialInside connects to a port in a network namespace, at its loopback addresses. This reaches programs that listen
// on the loopback or on all addresses, and nothing else of the node.
func dialInside(ctx context.Context, netns string, port uint32) (*net.TCPConn, error) {
	dialer := net.Dialer{Timeout: dialMax}
	var conn net.Conn
	err := ns.WithNetNSPath(netns, func(ns.NetNS) (err error) {
		// Dial one literal address at a time, so that the socket is created on this thread, which is in the namespace.
		if conn, err = dialer.DialContext(ctx, "tcp4", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port)))); err == nil {
			return nil
		}
		if six, failed := dialer.DialContext(ctx, "tcp6", net.JoinHostPort("::1", strconv.Itoa(int(port)))); failed == nil {
			conn = six
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return conn.(*net.TCPConn), nil
}
