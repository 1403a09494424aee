// Package targets has the processes that get requests, and the connections to them. Each process counts its open
// requests, so that the router knows when it has drained, and keeps idle connections as long as they are safe to reuse.
package targets

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/router/sockets"
	"slipway/api"
)

const (
	// ConnectMax limits the time for a connection to a process.
	ConnectMax = 2 * time.Second
	// IdleMax is how long a connection may be idle: less than the 60 s idle timeout of many load balancers.
	IdleMax    = 30 * time.Second
	idleTop    = 256         // idle connections per target
	suspectFor = time.Second // how long a target is the last choice after a failed connection
)

// ID identifies a target across tables, so that it keeps its counters and connections.
type ID struct {
	Process api.ProcessID
	Addr    string
	Scheme  api.Scheme
}

// retired is the bit of Target.state that is set when the table no longer has the target. The bits below it count the
// open requests.
const retired = 1 << 62

// Target is a process that gets requests or drains.
type Target struct {
	ID ID
	// state is retired | number of open requests. It is one word, so that a request is counted and the target is
	// checked in one atomic step.
	state atomic.Int64
	// suspect is the time (Unix nanoseconds) until which other targets are preferred, because a connection to this one
	// failed.
	suspect atomic.Int64
	// standing is a peers.Standing. answered is set by each response, and cleared by TakeActivity.
	standing atomic.Int32
	answered atomic.Bool
	// drainWake receives a value, without blocking, when a retired target has no more open requests.
	drainWake chan<- struct{}
	// Drain is the drain limit of the last table that had the target. Guarded by Router.mu.
	Drain time.Duration
	// Awaited means that it drains, and new requests wait for its successor. Guarded by Router.mu.
	Awaited bool
	// Reuse decides whether an idle connection may be reused.
	Reuse Policy
	// TLS is for the connections to a target that speaks HTTPS. It must not change once the target is in use.
	TLS *tls.Config

	mu sync.Mutex

	open    map[*Conn]struct{} // idle or in use
	idle    []*Conn            // most recently used last
	tunnels map[Tunnel]struct{}
}

// unverified checks no certificate: processes use self-signed ones, and are identified by their address in the rack's
// network.
var unverified = &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}

// New returns a target without requests. It wakes the receiver of settled when it has drained.
func New(id ID, settled chan<- struct{}) *Target {
	return &Target{ID: id, TLS: unverified, drainWake: settled, open: make(map[*Conn]struct{}),
		tunnels: make(map[Tunnel]struct{})}
}

// Acquire counts a request. If the target is retired, it returns false and counts nothing.
func (t *Target) Acquire() bool {
	if t.state.Add(1)&retired == 0 {
		return true
	}
	t.Release()
	return false
}

// Release ends a request that Acquire counted.
func (t *Target) Release() {
	if t.state.Add(-1) == retired {
		select {
		case t.drainWake <- struct{}{}:
		default: // a wake-up is already pending
		}
	}
}

// InFlight returns the number of open requests.
func (t *Target) InFlight() int { return int(t.state.Load() &^ retired) }

// Retire makes Acquire fail, because the table no longer has the target.
func (t *Target) Retire() { t.state.Or(retired) }

// Revive undoes Retire.
func (t *Target) Revive() { t.state.And(^retired) }

// IsRetired reports whether the target is retired.
func (t *Target) IsRetired() bool { return t.state.Load()&retired != 0 }

// Suspected reports whether a connection to the target has just failed.
func (t *Target) Suspected() bool { s := t.suspect.Load(); return s != 0 && time.Now().UnixNano() < s }

// SetSuspect notes that a connection to the target has failed.
func (t *Target) SetSuspect() { t.suspect.Store(time.Now().Add(suspectFor).UnixNano()) }

func (t *Target) clearSuspect() {
	if t.suspect.Load() != 0 {
		t.suspect.Store(0)
	}
}

// Get returns a connection for a request. If fresh is set or none is idle, it is a new one. An idle one must be
// checked before use, because the process may have closed it. once: the request cannot be retried if the process
// closes the connection just then, so an idle connection is reused only if Reuse.safe allows it.
func (t *Target) Get(ctx context.Context, fresh, once bool) (*Conn, error) {
	now := time.Now()
	for c := t.pop(); c != nil; c = t.pop() {
		c.idle = now.Sub(c.since)
		if !fresh && c.idle < IdleMax && t.Reuse.enabled(now) && (!once || t.Reuse.safe(c.idle)) {
			c.Reused = true
			return c, nil
		}
		quiet := c.check()
		t.RecordCheck(c)
		c.Close()
		if quiet {
			break // replace it with the new one: some processes accept few connections at a time
		}
	}
	c, err := t.dial(ctx)
	if err != nil {
		if ctx.Err() == nil {
			t.SetSuspect()
		}
		return nil, err
	}
	t.clearSuspect()
	return c, nil
}

// RecordCheck records the result of a check of an idle connection.
func (t *Target) RecordCheck(c *Conn) {
	t.Reuse.Record(c.idle, c.usable)
	if c.hadData {
		t.Reuse.Disable(time.Now())
	}
}

// Put returns a connection to the pool, or closes it if it cannot be reused.
func (t *Target) Put(c *Conn) {
	c.since = time.Now()
	c.impatient()
	if c.Reader.Buffered() > 0 {
		t.Reuse.Disable(c.since)
	}
	keeps := t.Reuse.enabled(c.since)
	t.mu.Lock()
	if keeps && len(t.idle) < idleTop && !t.IsRetired() {
		t.idle = append(t.idle, c)
		c = nil
	}
	t.mu.Unlock()
	if c != nil {
		c.Close()
	}
}

func (t *Target) pop() *Conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.idle) == 0 {
		return nil
	}
	c := t.idle[len(t.idle)-1]
	t.idle[len(t.idle)-1] = nil
	t.idle = t.idle[:len(t.idle)-1]
	return c
}

// Sweep closes the connections that have been idle since before the given time.
func (t *Target) Sweep(before time.Time) {
	t.mu.Lock()
	n := 0
	for n < len(t.idle) && t.idle[n].since.Before(before) {
		n++
	}
	old := append([]*Conn(nil), t.idle[:n]...)
	t.idle = append(t.idle[:0], t.idle[n:]...)
	clear(t.idle[len(t.idle):cap(t.idle)])
	t.mu.Unlock()
	for _, c := range old {
		c.Close()
	}
}

func (t *Target) dial(ctx context.Context) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, ConnectMax)
	defer cancel()
	plain, err := dialer.DialContext(ctx, "tcp", t.ID.Addr)
	if err != nil {
		return nil, err
	}
	nc, err := sockets.New(plain.(*net.TCPConn))
	if err != nil { // only if it is closed
		_ = plain.Close()
		return nil, err
	}
	c := newConn(nc)
	if t.ID.Scheme == api.SchemeHTTPS {
		records := &records{Conn: nc}
		tc := tls.Client(records, t.TLS)
		if err := tc.HandshakeContext(ctx); err != nil {
			nc.Close()
			return nil, err
		}
		c.secure(tc, records)
	}
	c.target = t
	c.socket = nc.TCPConn
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open[c] = struct{}{}
	return c, nil
}

// Tunnel is a request that does not end by itself: an upgraded connection or an event stream.
type Tunnel interface {
	// GoAway ends it. It may be called more than once.
	GoAway()
}

// AddTunnel registers a tunnel, so that it can be closed at the drain limit.
func (t *Target) AddTunnel(n Tunnel) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tunnels[n] = struct{}{}
}

// RemoveTunnel removes a connection that AddTunnel registered.
func (t *Target) RemoveTunnel(n Tunnel) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.tunnels, n)
}

// CloseTunnels closes every tunnel, with a close frame if it is a WebSocket.
func (t *Target) CloseTunnels() {
	t.mu.Lock()
	open := make([]Tunnel, 0, len(t.tunnels))
	for n := range t.tunnels {
		open = append(open, n)
	}
	t.mu.Unlock()
	for _, n := range open {
		n.GoAway()
	}
}
