// Package sockets reads from and writes to TCP sockets.
//
// Package net tells the scheduler of Go before and after each system call, in case that it takes long. If the program
// was idle a moment ago, that wakes a thread, which then looks for such calls every 20 µs. A router is idle between
// most of its calls, and none of them blocks, so it would pay an eighth of its processor time for this.
package sockets

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Conn is a TCP connection.
type Conn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer

	// serving: Serve runs, and Read does not wait. empty: it has read all that there was.
	serving, empty bool
	fd             int
}

// transfer is a call in one direction. The function that the runtime's poller calls is made once for each connection,
// and gets its arguments here, so that calls allocate nothing.
type transfer struct {
	mu sync.Mutex

	call func(fd uintptr) (done bool)
	p    []byte // what is left to fill or to send
	n    int    // bytes read or written
	err  unix.Errno
}

// New returns a connection that reads and writes the socket of c.
func New(c *net.TCPConn) (*Conn, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	n := &Conn{TCPConn: c, raw: raw}
	n.in.call, n.out.call = n.in.read, n.out.write
	return n, nil
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, err := 0, error(nil)
	if c.serving {
		n, err = c.readNow(p)
	} else {
		n, err = c.in.do(c.raw.Read, p)
	}
	if err != nil {
		return 0, c.failed("read", err)
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, err := c.out.do(c.raw.Write, p)
	if err != nil {
		return n, c.failed("write", err)
	}
	return n, nil
}

// failed describes an error as package net does, which net/http relies on.
func (c *Conn) failed(op string, err error) error {
	switch e := err.(type) {
	case empty:
		return e
	case *net.OpError: // a deadline, or the connection was closed
		e.Op = op
		return e
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, err)}
}

// do makes a call as soon as the socket is ready for it.
func (t *transfer) do(when func(func(fd uintptr) bool) error, p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.p, t.n, t.err = p, 0, 0
	err := when(t.call)
	t.p = nil
	if err == nil && t.err != 0 {
		err = t.err
	}
	return t.n, err
}

func (t *transfer) read(fd uintptr) bool {
	t.n, t.err = Read(int(fd), t.p)
	return t.err != unix.EAGAIN
}

func (t *transfer) write(fd uintptr) bool {
	for len(t.p) > 0 {
		n, err := Write(int(fd), t.p)
		if err != 0 {
			t.err = err
			return err != unix.EAGAIN
		}
		t.n += n
		t.p = t.p[n:]
	}
	t.err = 0
	return true
}

// Read reads from a socket that does not block.
func Read(fd int, b []byte) (int, unix.Errno) {
	for {
		n, _, err := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)),
			0, 0, 0) // takes less time than read, which is also for files
		switch err {
		case 0:
			return int(n), 0
		case unix.EINTR:
		default:
			return 0, err
		}
	}
}

// Write writes to a socket that does not block.
func Write(fd int, b []byte) (int, unix.Errno) {
	for {
		n, _, err := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)),
			unix.MSG_NOSIGNAL, 0, 0)
		switch err {
		case 0:
			return int(n), 0
		case unix.EINTR:
		default:
			return 0, err
		}
	}
}

// ErrEmpty is the error of a read while Serve runs, when there is nothing more to read at the moment.
var ErrEmpty error = empty{}

type empty struct{}

func (empty) Error() string { return "nothing to read yet" }

// Timeout and Temporary tell package tls that it can go on later.
func (empty) Timeout() bool   { return true }
func (empty) Temporary() bool { return true }

// Serve calls turn when there is something to read, until that returns true. It returns an error if the read deadline
// passes or the connection is closed meanwhile. turn must read until ErrEmpty.
//
// A read that has to wait takes two system calls, because the first one finds nothing. Here it takes one: the kernel
// reports everything that arrives after the last read, and a read that does not fill its buffer has left nothing
// (epoll(7)). Only an end of the connection that arrived with the last bytes is not reported.
func (c *Conn) Serve(turn func() (done bool)) error {
	defer func() { c.serving = false }()
	err := c.raw.Read(func(fd uintptr) bool {
		c.serving, c.empty, c.fd = true, false, int(fd)
		return turn()
	})
	if err != nil {
		return c.failed("read", err)
	}
	return nil
}

// readNow reads what there is.
func (c *Conn) readNow(p []byte) (int, error) {
	if c.empty {
		return 0, ErrEmpty
	}
	n, err := Read(c.fd, p)
	c.empty = n < len(p) && (n > 0 || err == unix.EAGAIN)
	if err != 0 {
		if c.empty {
			return 0, ErrEmpty
		}
		return 0, err
	}
	return n, nil
}

// Control calls f with the socket, which stays open meanwhile.
func (c *Conn) Control(f func(fd uintptr)) error { return c.raw.Control(f) }

// Unread reports whether there is something to read.
func (c *Conn) Unread() bool {
	n := 0
	_ = c.raw.Control(func(fd uintptr) {
		var b [1]byte
		n, _, _ = unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
	})
	return n > 0
}
