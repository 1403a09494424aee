package balancers

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pires/go-proxyproto"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"
)

// stream is one side of a connection.
type stream interface {
	net.Conn
	CloseWrite() error
}

// conn is a client's connection and the one to a process.
type conn struct {
	port   *port
	client *net.TCPConn

	mu sync.Mutex

	inLoop  *loopConn    // nil if no event loop serves it
	process *net.TCPConn // nil until it is connected
	ended   bool
	idle    *time.Timer

	done atomic.Int32 // directions that have reached their end
}

// serve connects a client with a process, and returns when both have finished.
func (p *port) serve(client *net.TCPConn) {
	now := p.now.Load()
	from, to := addrOf(client.RemoteAddr()), addrOf(client.LocalAddr())
	var first []byte // what was read with the header
	if now.Proxy.Receives() {
		if !contains(p.set.cfg.Proxies, from.Addr()) {
			refuse(client, now.metrics.untrusted)
			return
		}
		_ = client.SetReadDeadline(time.Now().Add(headMax))
		head := bufio.NewReader(client)
		h, err := proxyproto.Read(head)
		if err != nil {
			refuse(client, now.metrics.untrusted)
			return
		}
		_ = client.SetReadDeadline(time.Time{})
		first, _ = head.Peek(head.Buffered()) // it is in the buffer
		if source, destination, ok := h.TCPAddrs(); ok && !h.Command.IsLocal() {
			from, to = addrOf(source), addrOf(destination)
		}
	}
	if !now.allows(from.Addr()) {
		refuse(client, now.metrics.denied)
		return
	}
	var front stream = client
	if now.TLS {
		secure := tls.Server(&headed{client, first},
			&tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: p.set.cfg.Certificate})
		ctx, cancel := context.WithTimeout(context.Background(), headMax)
		err := secure.HandshakeContext(ctx)
		cancel()
		if err != nil {
			refuse(client, now.metrics.handshakes)
			return
		}
		front, first = secure, nil
	}
	c := &conn{port: p, client: client}
	t := c.connect()
	if t == nil {
		refuse(client, now.metrics.nobody)
		return
	}
	defer t.remove(c)
	now.metrics.opened.Inc()
	c.relay(front, now, way{rest: first}, way{}, proxyHeader(now, from, to))
}

// refuse closes a connection so that the client sees an error, not an end.
func refuse(c *net.TCPConn, why prometheus.Counter) {
	why.Inc()
	_ = c.SetLinger(0)
	_ = c.Close()
}

func addrOf(a net.Addr) netip.AddrPort {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := t.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}

// headed is a connection of which a part was read already.
type headed struct {
	*net.TCPConn
	first []byte
}

// Read returns what was read already, and then the rest.
func (h *headed) Read(b []byte) (int, error) {
	if len(h.first) > 0 {
		n := copy(b, h.first)
		h.first = h.first[n:]
		return n, nil
	}
	return h.TCPConn.Read(b)
}

// dialer connects to processes. If a node dies, its processes leave the table, so keep-alive packets would tell nothing
// new. Setting them up takes four system calls. The kernel gives up after connectTries: a Timeout would cost two timers
// and a goroutine.
var dialer = net.Dialer{KeepAlive: -1, Control: func(_, _ string, c syscall.RawConn) (err error) {
	failed := c.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_SYNCNT, connectTries)
	})
	return errors.Join(failed, err)
}}

// connect connects to a process. If one refuses, it tries the others, and then waits for a better table. It returns nil
// if there is none.
func (c *conn) connect() *target {
	for end := time.Now().Add(waitMax); ; time.Sleep(retryEvery) {
		var tried []*target
		for t := c.port.choose(nil); t != nil; t = c.port.choose(tried) {
			tried = append(tried, t)
			if !t.add(c) {
				continue // retired a moment ago
			}
			to, err := dialer.Dial("tcp", t.id.addr.String()) // DialTCP would bind first
			if err == nil && c.join(to.(*net.TCPConn)) {
				return t
			}
			t.remove(c)
			if err == nil { // ended meanwhile
				return nil
			}
			t.setSuspect()
			c.port.now.Load().metrics.failed.Inc()
		}
		if time.Now().After(end) {
			return nil
		}
	}
}

// join records the connection to the process. It returns false if this one has ended meanwhile.
func (c *conn) join(process *net.TCPConn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		_ = process.Close()
		return false
	}
	c.process = process
	c.idle = time.AfterFunc(min(c.port.now.Load().IdleLimit(), lastingAfter), c.checkIdle)
	return true
}

// takeOver takes a connection over from its event loop. It returns false if it has ended meanwhile.
func (c *conn) takeOver(lc *loopConn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	client, failed := tcpConn(lc.client.fd)
	process, err := tcpConn(lc.process.fd)
	c.inLoop = nil
	if err = errors.Join(failed, err); err != nil || c.ended {
		c.ended = true
		for _, one := range []*net.TCPConn{client, process} {
			if one != nil {
				_ = one.Close()
			}
		}
		return false
	}
	_ = process.SetKeepAlive(false) // as in dialer
	c.client, c.process = client, process
	c.idle = time.AfterFunc(min(lc.now.IdleLimit(), lastingAfter)-time.Since(lc.began), c.checkIdle)
	return true
}

// tcpConn makes a socket a connection. It closes the socket if this fails.
func tcpConn(fd int) (*net.TCPConn, error) {
	f := os.NewFile(uintptr(fd), "client")
	defer f.Close() // the connection has a copy
	c, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}

// cut reports whether end was called.
func (c *conn) cut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

// proxyHeader returns the PROXY protocol header for the process, or nil.
func proxyHeader(now *settings, from, to netip.AddrPort) *proxyproto.Header {
	if !now.Proxy.Sends() {
		return nil
	}
	return proxyproto.HeaderProxyFromAddrs(2, net.TCPAddrFromAddrPort(from), net.TCPAddrFromAddrPort(to))
}

// relay passes bytes in both directions. Between two TCP sockets, the kernel moves them (splice). in and out are what
// was passed from and to the client before.
func (c *conn) relay(front stream, now *settings, in, out way, proxy *proxyproto.Header) {
	defer c.end()
	if proxy != nil {
		if _, err := proxy.WriteTo(c.process); err != nil {
			return
		}
	}
	var both sync.WaitGroup
	both.Go(func() { c.pass(c.process, front, in, now.metrics.received) })
	c.pass(front, c.process, out, now.metrics.sent)
	both.Wait()
}

// pass copies one direction, and passes its end on. The other direction may go on for long. An error ends both.
func (c *conn) pass(to, from stream, w way, bytes prometheus.Counter) {
	if w.ended {
		bytes.Add(float64(w.bytes))
		c.done.Add(1)
		return
	}
	var err error
	if len(w.rest) > 0 {
		_, err = to.Write(w.rest)
	}
	if err == nil && w.bytes < beginMax {
		var n int64
		n, w.ended, err = begin(to, from)
		w.bytes += n
	}
	if err == nil && !w.ended {
		var n int64
		n, err = io.Copy(to, from)
		w.bytes += n
	}
	bytes.Add(float64(w.bytes))
	if _, plain := to.(*net.TCPConn); err == nil && c.done.Add(1) == 2 && plain {
		return // relay closes both connections, which tells their ends
	}
	if err != nil || to.CloseWrite() != nil {
		_ = c.client.SetLinger(0)
		_ = c.process.SetLinger(0)
		c.end()
	}
}

// beginMax is how much of a direction the router reads and writes itself, before the kernel moves the rest. Most short
// connections end before, and need no pipe.
const beginMax = 16 << 10

var beginnings = sync.Pool{New: func() any { return new([beginMax]byte) }}

// begin passes the first bytes between two TCP connections, and reports whether they were all. It needs no memory while
// it waits for them.
func begin(to io.Writer, side stream) (n int64, ended bool, err error) {
	from, ok := side.(*net.TCPConn)
	if !ok {
		return 0, false, nil
	}
	raw, err := from.SyscallConn()
	if err != nil {
		return 0, false, err
	}
	for n < beginMax && !ended && err == nil {
		var got int
		var buf *[beginMax]byte
		failed := raw.Read(func(fd uintptr) bool {
			buf = beginnings.Get().(*[beginMax]byte)
			for got, err = unix.Read(int(fd), buf[:]); err == unix.EINTR; {
				got, err = unix.Read(int(fd), buf[:])
			}
			if err == unix.EAGAIN {
				beginnings.Put(buf)
				buf = nil
			}
			return buf != nil
		})
		if failed != nil {
			return n, false, failed
		}
		ended = err == nil && got == 0
		if got > 0 {
			_, err = to.Write(buf[:got])
			n += int64(got)
		}
		beginnings.Put(buf)
	}
	return n, ended, err
}

// checkIdle ends the connection if neither side has sent anything for the limit. The kernel knows that, so that no byte
// needs a deadline. Clients of connections that last get keep-alive packets: those that disappear are found earlier.
func (c *conn) checkIdle() {
	limit := c.port.now.Load().IdleLimit()
	_ = c.client.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true})
	quiet, err := quietFor(c.client)
	if err != nil || quiet >= limit {
		c.end()
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.idle.Reset(limit - quiet)
	}
}

// quietFor returns how long a socket has neither sent nor received data.
func quietFor(c *net.TCPConn) (quiet time.Duration, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var info *unix.TCPInfo
	if failed := raw.Control(func(fd uintptr) {
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	}); failed != nil {
		return 0, failed
	}
	if err != nil {
		return 0, err
	}
	return time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond, nil
}

// end implements member.
func (c *conn) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	c.ended = true
	if c.inLoop != nil { // its event loop notices this, and closes both
		_ = unix.Shutdown(c.inLoop.process.fd, unix.SHUT_RDWR)
		return
	}
	_ = c.client.Close()
	if c.process != nil {
		c.idle.Stop()
		_ = c.process.Close()
	}
}
