package logdrains

import (
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// finishMax limits the wait for a receiver that has to read the rest.
const finishMax = 2 * time.Second

// connection is an open connection to a syslog server.
type connection struct {
	net.Conn
	tcp  *net.TCPConn  // below TLS
	gone chan struct{} // closed at the end

	whole    bool   // the receiver had read all that reached it; set before gone is closed
	failed   bool   // a write failed, and so took away the error that tells how the connection ended
	finished bool   // our side ended first
	window   uint32 // the most that the receiver's machine was ready to take at once
}

func newConnection(c, tcp net.Conn) *connection {
	conn := &connection{Conn: c, tcp: tcp.(*net.TCPConn), gone: make(chan struct{})}
	go conn.wait()
	return conn
}

// wait waits for the end: receivers of syslog never answer. If a program ends or closes a connection and has not read
// everything, its kernel sends a reset (RFC 1122, 4.2.2.13).
func (c *connection) wait() {
	defer close(c.gone)
	_, err := io.Copy(io.Discard, c.Conn)
	if err == nil && c.Conn != net.Conn(c.tcp) { // TLS ends before TCP
		_ = c.tcp.SetReadDeadline(time.Now().Add(finishMax))
		_, err = io.Copy(io.Discard, c.tcp)
	}
	c.whole = err == nil || errors.Is(err, io.ErrUnexpectedEOF)
}

// finish ends our side and waits until the receiver ends its own, which it does when it has read everything.
func (c *connection) finish() {
	select {
	case <-c.gone:
		return
	default:
	}
	c.finished = true
	if secure, ok := c.Conn.(*tls.Conn); ok {
		_ = secure.CloseWrite()
	}
	_ = c.tcp.CloseWrite()
	timer := time.NewTimer(finishMax)
	defer timer.Stop()
	select {
	case <-c.gone:
	case <-timer.C:
	}
}

// pending returns how many bytes have not reached the other machine, and how many of the others the receiver may not
// have dealt with.
func (c *connection) pending() (unsent, held uint64) {
	unsent = math.MaxUint64 // if the kernel does not say
	if raw, err := c.tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if n, err := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ); err == nil {
				unsent = uint64(n)
			}
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				c.window = max(c.window, info.Snd_wnd)
			}
		})
	}
	select {
	case <-c.gone:
		if c.whole && !c.failed && c.finished {
			return unsent, 0
		}
		if c.whole && !c.failed {
			return unsent, heldMax
		}
	default:
	}
	// Linux keeps up to 1.7 times what it was ready to take for a program that does not read. What it is ready to take
	// now does not tell how much that is.
	return unsent, heldMax + 2*uint64(c.window)
}
