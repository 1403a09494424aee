package targets

import (
	"bufio"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"slipway/agent/router/sockets"
)

// Conn is a connection to a target. Only one request uses it at a time.
type Conn struct {
	net.Conn
	Reader *bufio.Reader
	target *Target
	socket *net.TCPConn
	wait   atomic.Int32 // whether a request waits for its response, see BeginWait
	// raw is the socket below TLS; nil if it cannot be checked.
	raw syscall.RawConn
	// records is what TLS reads from; nil without TLS.
	records *records
	// Reused: the connection has carried a request before.
	Reused bool
	// patient: the process may stop reading, see Patient.
	patient bool
	since   time.Time     // when it became idle
	idle    time.Duration // how long it was idle before it was reused

	// Result of the last check. usable: open, with nothing to read. hadData: there was data to read. Neither: closed.
	usable, hadData bool
	byte            [1]byte
	// peekFunc and checkAndSendFunc are the methods peek and checkAndSend, stored as values so that a request allocates
	// nothing for them. checkAndSendFunc gets its arguments and returns its results in call.
	peekFunc         func(fd uintptr)
	checkAndSendFunc func(fd uintptr) bool
	call             struct {
		request []byte
		begun   bool
		sent    int
		err     error
	}
}

const connBuffer = 8 << 10 // size of a read buffer

func newConn(nc net.Conn) *Conn {
	c := &Conn{Conn: nc, Reader: bufio.NewReaderSize(nc, connBuffer)}
	if sc, ok := nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			c.raw, c.peekFunc, c.checkAndSendFunc = raw, c.peek, c.checkAndSend
		}
	}
	return c
}

// secure puts TLS between the socket and its reader.
func (c *Conn) secure(nc net.Conn, records *records) {
	c.Conn, c.records = nc, records
	c.Reader.Reset(nc)
}

// check reports whether an idle connection is open, with nothing to read. Unexpected data is as bad as a closed
// connection: it would be parsed as the start of the next response.
func (c *Conn) check() bool {
	c.usable, c.hadData = false, c.Reader.Buffered() > 0
	if c.hadData || c.raw == nil || c.raw.Control(c.peekFunc) != nil {
		return false
	}
	c.usable = c.usable && (c.records == nil || c.records.atBoundary() && c.decrypted())
	return c.usable
}

// peek checks for data or the end of the connection. It may consume a byte, because a connection with unexpected data
// is never used again.
func (c *Conn) peek(fd uintptr) {
	n, err := sockets.Read(int(fd), c.byte[:])
	c.usable = err == unix.EAGAIN
	c.hadData = n > 0 && c.records == nil // with TLS it may be an alert or another record without data
}

// decrypted reports whether there is no decrypted data left to read. It changes the read deadline; the next request
// sets its own.
func (c *Conn) decrypted() bool {
	_ = c.SetReadDeadline(time.Unix(1, 0))
	_, err := c.Reader.Peek(1)
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// ErrStale means that an idle connection cannot be used any more. Nothing was sent.
var ErrStale = errors.New("the connection has ended or is not empty")

// EarlyError is an error before the first byte of a response.
type EarlyError struct {
	Err    error
	Unsent bool // no byte of the request was sent
}

// Error implements error.
func (e EarlyError) Error() string { return e.Err.Error() }

// Send sends the head of a request, and what follows it in b. It first checks a reused connection.
func (c *Conn) Send(b []byte, deadline time.Time) error {
	if c.Reused && !c.check() {
		return ErrStale
	}
	_ = c.SetDeadline(deadline)
	if n, err := c.Write(b); err != nil {
		return EarlyError{err, n == 0}
	}
	return nil
}

// SendWhole is like send, for a whole request, but may also wait for the start of the response. So the check is free:
// without it, the first read after the request would come too early and find nothing. Here, that read happens before
// the request and is the check.
func (c *Conn) SendWhole(b []byte, deadline time.Time) error {
	if !c.Reused || c.raw == nil || c.records != nil || c.Reader.Buffered() > 0 {
		return c.Send(b, deadline)
	}
	_ = c.SetDeadline(deadline)
	call := &c.call
	call.request, call.begun, call.sent, call.err = b, false, 0, nil
	err := c.raw.Read(c.checkAndSendFunc)
	call.request = nil
	switch {
	case err == nil && !c.usable:
		return ErrStale
	case err == nil:
		err = call.err
	}
	if err != nil {
		return EarlyError{err, call.sent == 0}
	}
	return nil
}

// checkAndSend checks the connection, then sends the request. The runtime's poller calls it again when there may be
// something to read.
func (c *Conn) checkAndSend(fd uintptr) (done bool) {
	call := &c.call
	if call.begun {
		return true
	}
	call.begun = true
	c.peek(fd)
	if !c.usable {
		return true
	}
	call.sent, call.err = c.Write(call.request)
	return call.err != nil
}

// AwaitResponse waits up to limit for the first byte of a response or the end of the connection, and reports whether
// either came. Then it sets the given read deadline.
func (c *Conn) AwaitResponse(limit time.Duration, deadline time.Time) bool {
	_ = c.SetReadDeadline(time.Now().Add(limit))
	_, err := c.Reader.Peek(1)
	_ = c.SetReadDeadline(deadline)
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

// records makes TLS read only to the end of the current record (RFC 8446 §5.1). What follows stays in the socket,
// where check can see it.
type records struct {
	net.Conn
	head [5]byte
	have int // bytes of head that were read
	left int // bytes of the record that were not read yet
}

// Read reads from the current record, or the header of the next one.
func (r *records) Read(p []byte) (int, error) {
	if r.left > 0 {
		n, err := r.Conn.Read(p[:min(len(p), r.left)])
		r.left -= n
		return n, err
	}
	n, err := r.Conn.Read(p[:min(len(p), len(r.head)-r.have)])
	r.have += copy(r.head[r.have:], p[:n])
	if r.have == len(r.head) {
		r.have, r.left = 0, int(r.head[3])<<8|int(r.head[4])
	}
	return n, err
}

// atBoundary reports whether the last record was read to its end.
func (r *records) atBoundary() bool { return r.have == 0 && r.left == 0 }
