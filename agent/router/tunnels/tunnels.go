// Package tunnels copies the bytes of upgraded connections, such as WebSockets, between a client and a process.
package tunnels

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/router/sockets"
)

// The directions of a tunnel.
const (
	toClient = iota
	toTarget
)

// closeMax limits the time for writing a close frame.
const closeMax = 250 * time.Millisecond

// Limits are the time limits of a Tunnel.
type Limits struct {
	Idle  time.Duration // how long both sides may be silent
	Stall time.Duration // how long a write may block
}

// Tunnel is an upgraded connection.
type Tunnel struct {
	limits   Limits
	active   atomic.Int64 // time of the last byte in either direction, in Unix nanoseconds
	timedOut atomic.Bool  // it was closed because both sides were silent
	ends     [2]end
}

// end is one end of a tunnel, to which one direction writes.
type end struct {
	conn net.Conn

	mu sync.Mutex

	frames *frames // nil unless the protocol is WebSocket
	closed bool    // a close frame was sent; nothing may follow it
}

// New returns a tunnel between two connections, which now speak the given protocol.
func New(protocol string, client, target net.Conn, limits Limits) *Tunnel {
	t := &Tunnel{limits: limits}
	t.ends[toClient] = end{conn: client, frames: newFrames(protocol)}
	t.ends[toTarget] = end{conn: target, frames: newFrames(protocol)}
	return t
}

// Run sends head to the client and copies bytes until both directions have ended, then closes both connections. It
// reports whether that was because both sides were silent.
func (t *Tunnel) Run(head []byte, client, target io.Reader) (silent bool) {
	defer t.close()
	if _, err := t.ends[toClient].conn.Write(head); err != nil {
		return false
	}
	t.active.Store(time.Now().UnixNano())
	var up sync.WaitGroup
	up.Go(func() { t.copyTo(toTarget, client) })
	t.copyTo(toClient, target)
	up.Wait()
	return t.timedOut.Load()
}

// copyTo copies in one direction. src reads from the connection that the other direction writes to.
func (t *Tunnel) copyTo(direction int, src io.Reader) {
	buf := sockets.GetBuffer()
	defer sockets.PutBuffer(buf)
	p := (*buf)[:cap(*buf)]
	from := t.ends[1-direction].conn
	for {
		_ = from.SetReadDeadline(time.Unix(0, t.active.Load()).Add(t.limits.Idle))
		n, err := src.Read(p)
		if n > 0 {
			t.active.Store(time.Now().UnixNano())
			if !t.ends[direction].write(p[:n], t.limits.Stall) {
				t.close()
				return
			}
		}
		switch {
		case err == nil:
		case errors.Is(err, os.ErrDeadlineExceeded) && time.Since(time.Unix(0, t.active.Load())) < t.limits.Idle:
			// the other direction was active meanwhile
		case errors.Is(err, os.ErrDeadlineExceeded):
			t.timedOut.Store(true)
			t.GoAway()
			return
		case errors.Is(err, io.EOF):
			t.ends[direction].closeWrite()
			return
		default:
			t.close()
			return
		}
	}
}

func (e *end) write(p []byte, stall time.Duration) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return false
	}
	_ = e.conn.SetWriteDeadline(time.Now().Add(stall))
	if _, err := e.conn.Write(p); err != nil {
		return false
	}
	e.frames.track(p)
	return true
}

// closeWrite closes the write side of a connection, because the other end has sent everything.
func (e *end) closeWrite() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if cw, ok := e.conn.(interface{ CloseWrite() error }); ok {
		_ = cw.CloseWrite()
		return
	}
	_ = e.conn.Close()
}

func (t *Tunnel) close() {
	_ = t.ends[toClient].conn.Close()
	_ = t.ends[toTarget].conn.Close()
}

// GoAway closes the tunnel. A WebSocket gets a close frame on each side that is between two frames.
func (t *Tunnel) GoAway() {
	for i := range t.ends {
		e := &t.ends[i]
		// The deadline makes a blocked writer release the lock.
		_ = e.conn.SetWriteDeadline(time.Now().Add(closeMax))
		e.mu.Lock()
		if e.frames.atBoundary() && !e.closed {
			_, _ = e.conn.Write(closeFrame(i == toTarget))
		}
		e.closed = true
		e.mu.Unlock()
	}
	t.close()
}
