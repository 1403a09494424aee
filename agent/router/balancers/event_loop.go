package balancers

import (
	"bytes"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"slipway/agent/router/sockets"
)

// Most connections are short. Their cost is not in the bytes, but in goroutines that wait for each other, and in the
// threads that Go wakes for them. So an event loop, one goroutine with its own epoll set, serves all new connections of
// a listener. That takes half the processor time (BenchmarkShortConnections). A connection gets its own goroutines if
// it lasts, has much to say, or needs more than forwarding.

const (
	// loopTicksMax is how many ticks a connection stays in the loop, tick how long one takes.
	loopTicksMax = 5
	tick         = 100 * time.Millisecond
)

// eventLoop serves the new connections of a listener.
type eventLoop struct {
	port     *port
	slots    chan struct{}
	listener int // in the epoll set while it listens

	file  *os.File // the epoll set: goroutines can wait for it
	raw   syscall.RawConn
	epoll int
	poll  func(uintptr) bool // gets the events

	events  [64]unix.EpollEvent
	n       int // of them
	buf     [beginMax]byte
	sides   map[int32]*side
	ticks   int
	ticking bool
	full    bool // it does not listen until the next tick

	stopped atomic.Bool
	left    chan struct{} // closed when it does not listen any more
}

// loopConn is a connection in an event loop.
type loopConn struct {
	conn            *conn
	now             *settings
	target          *target
	client, process side
	began           time.Time
	tick            int  // when it began
	joined          bool // it has a process
}

// side is one of the two sockets of a loopConn.
type side struct {
	of    *loopConn
	other *side
	fd    int
	way   // from here to the other side
}

// way is what went in one direction.
type way struct {
	bytes int64
	rest  []byte // the last of them, which the receiver has not taken yet
	ended bool
}

func newEventLoop(p *port, l *net.TCPListener, slots chan struct{}) (*eventLoop, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	_ = unix.SetNonblock(epoll, true) // tells os.NewFile that it can wait for it
	el := &eventLoop{port: p, slots: slots, file: os.NewFile(uintptr(epoll), "epoll"), epoll: epoll,
		sides: map[int32]*side{}, left: make(chan struct{})}
	el.poll = func(uintptr) bool {
		el.n = ready(el.epoll, el.events[:])
		return el.n > 0
	}
	el.raw, err = el.file.SyscallConn()
	if err == nil {
		var listener syscall.RawConn
		if listener, err = l.SyscallConn(); err == nil {
			err = listener.Control(func(fd uintptr) {
				el.listener = int(fd)
				setTCP(el.listener, unix.TCP_NODELAY, 1) // its connections inherit this
			})
		}
	}
	if err == nil {
		err = el.watch(el.listener, unix.EPOLLIN)
	}
	if err != nil {
		_ = el.file.Close()
		return nil, err
	}
	return el, nil
}

func (el *eventLoop) watch(fd int, events uint32) error {
	return unix.EpollCtl(el.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events, Fd: int32(fd)})
}

func (el *eventLoop) forget(fd int) { _ = unix.EpollCtl(el.epoll, unix.EPOLL_CTL_DEL, fd, nil) }

// stop makes the loop stop listening. When it returns, the listener can be closed. Its connections go on.
func (el *eventLoop) stop() {
	el.stopped.Store(true)
	_ = el.file.SetReadDeadline(time.Unix(1, 0))
	<-el.left
}

// run serves the connections until stop was called and none is left in the loop.
func (el *eventLoop) run() {
	defer el.file.Close()
	for {
		if !el.ticking && (len(el.sides) > 0 || el.full) {
			el.arm(time.Now().Add(tick))
		}
		if el.raw.Read(el.poll) != nil { // the deadline
			el.onTick()
			if el.stopped.Load() && len(el.sides) == 0 {
				return
			}
			continue
		}
		incoming := false
		for _, e := range el.events[:el.n] {
			if s := el.sides[e.Fd]; s != nil {
				el.serve(s, e.Events)
			} else {
				incoming = incoming || int(e.Fd) == el.listener
			}
		}
		if incoming { // last: a new socket may have the number of one that was closed just now
			el.accept()
		}
	}
}

// arm sets when the next tick is; zero for none.
func (el *eventLoop) arm(at time.Time) {
	el.ticking = !at.IsZero()
	_ = el.file.SetReadDeadline(at)
	if el.stopped.Load() && el.listener >= 0 { // stop may have set another deadline just before
		el.forget(el.listener)
		el.listener = -1
		close(el.left)
	}
}

// onTick is called at each tick. Connections that are older than loopTicksMax get goroutines.
func (el *eventLoop) onTick() {
	el.arm(time.Time{})
	el.ticks++
	for _, s := range el.sides {
		if lc := s.of; s == &lc.client && lc.joined && el.ticks-lc.tick > loopTicksMax {
			el.handOff(s.of)
		}
	}
	if el.full && el.listener >= 0 {
		el.full = el.watch(el.listener, unix.EPOLLIN) != nil
	}
}

// accept takes the next client. If everything is busy, so that one processor may not be enough, the client gets
// goroutines at once.
func (el *eventLoop) accept() {
	if el.listener < 0 {
		return
	}
	client, err := -1, unix.EMFILE
	select {
	case el.slots <- struct{}{}:
		if client, err = accept(el.listener); err != 0 {
			<-el.slots
		}
	default:
	}
	switch err {
	case 0:
	case unix.EMFILE, unix.ENFILE, unix.ENOBUFS, unix.ENOMEM: // until the next tick
		el.forget(el.listener)
		el.full = true
		return
	default: // another router was faster, or the client has left
		return
	}
	if now := el.port.now.Load(); el.n == len(el.events) || now.TLS || now.Proxy.Receives() || !el.begin(client, now) {
		el.serveSlowly(client)
	}
}

// begin connects a client with a process. It returns false if that is not simple.
func (el *eventLoop) begin(client int, now *settings) bool {
	if (len(now.allow)+len(now.deny) > 0 || now.gate.Guards()) && !now.allows(addrOfRaw(unix.Getpeername(client)).Addr()) {
		return false // serve refuses it
	}
	t := el.port.choose(nil)
	if t == nil || t.sockaddr == nil {
		return false
	}
	lc := &loopConn{conn: &conn{port: el.port}, now: now, target: t, began: time.Now(), tick: el.ticks}
	family := unix.AF_INET
	if len(t.sockaddr) == unix.SizeofSockaddrInet6 {
		family = unix.AF_INET6
	}
	process, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	lc.client = side{of: lc, other: &lc.process, fd: client}
	lc.process = side{of: lc, other: &lc.client, fd: process}
	lc.conn.inLoop = lc
	if !t.add(lc.conn) { // retired a moment ago
		closeSocket(process)
		return false
	}
	setTCP(process, unix.TCP_NODELAY, 1)
	setTCP(process, unix.TCP_SYNCNT, connectTries)
	if err := connect(process, t.sockaddr); err != 0 && err != unix.EINPROGRESS ||
		el.watch(process, unix.EPOLLIN|unix.EPOLLOUT|unix.EPOLLRDHUP|unix.EPOLLET) != nil {
		lc.leave()
		return false
	}
	el.sides[int32(client)], el.sides[int32(process)] = &lc.client, &lc.process
	return true
}

// serve does what events of a socket ask for.
func (el *eventLoop) serve(s *side, events uint32) {
	lc := s.of
	switch {
	case lc.conn.cut():
		el.close(lc, false)
		return
	case !lc.joined && !el.join(lc, events):
		return
	}
	ending := events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0
	if events&unix.EPOLLIN == 0 && !ending {
		return
	}
	for !s.ended {
		got, err := sockets.Read(s.fd, el.buf[:])
		switch {
		case err == unix.EAGAIN:
			return
		case err != 0:
			el.close(lc, true)
			return
		case got == 0:
			s.ended = true
			if s.other.ended {
				el.close(lc, false)
			} else if endWrites(s.other.fd) != 0 {
				el.close(lc, true)
			}
			return
		}
		s.bytes += int64(got)
		if !el.pass(s, el.buf[:got]) || got < len(el.buf) && !ending { // more would be another event
			return
		}
	}
}

// pass writes what came from one side to the other. It returns false if the connection has left the loop.
func (el *eventLoop) pass(s *side, b []byte) bool {
	done, err := sockets.Write(s.other.fd, b)
	if err == unix.EAGAIN {
		done, err = 0, 0
	}
	switch {
	case err != 0:
		el.close(s.of, true)
		return false
	case done < len(b):
		s.rest = bytes.Clone(b[done:])
	case s.bytes < beginMax:
		return true
	}
	el.handOff(s.of)
	return false
}

// join is called when a process has accepted a connection, or has not.
func (el *eventLoop) join(lc *loopConn, events uint32) bool {
	if events&(unix.EPOLLHUP|unix.EPOLLERR) != 0 {
		el.drop(lc)
		lc.leave()
		lc.target.setSuspect()
		lc.now.metrics.failed.Inc()
		el.serveSlowly(lc.client.fd)
		return false
	}
	if events&unix.EPOLLOUT == 0 {
		return false
	}
	lc.joined = true
	lc.now.metrics.opened.Inc()
	if !lc.introduce() || el.watch(lc.client.fd, unix.EPOLLIN|unix.EPOLLRDHUP|unix.EPOLLET) != nil {
		el.close(lc, true)
		return false
	}
	return true
}

// leave closes the connection to a process that did not accept it. The client may get another one.
func (lc *loopConn) leave() {
	lc.conn.mu.Lock()
	lc.conn.ended, lc.conn.inLoop = true, nil // the socket's number may soon belong to another one
	closeSocket(lc.process.fd)
	lc.conn.mu.Unlock()
	lc.target.remove(lc.conn)
}

// introduce tells the process the address of the client, if it wants to know.
func (lc *loopConn) introduce() bool {
	if !lc.now.Proxy.Sends() {
		return true
	}
	from, to := addrOfRaw(unix.Getpeername(lc.client.fd)), addrOfRaw(unix.Getsockname(lc.client.fd))
	header, err := proxyHeader(lc.now, from, to).Format()
	if err != nil {
		return false
	}
	n, _ := sockets.Write(lc.process.fd, header)
	return n == len(header) // nothing was sent before, so there is room
}

// serveSlowly serves a client that needs more than forwarding, in a goroutine.
func (el *eventLoop) serveSlowly(client int) {
	el.port.set.serving.Go(func() {
		defer func() { <-el.slots }()
		if c, err := tcpConn(client); err == nil {
			defer c.Close()
			el.port.serve(c)
		}
	})
}

// drop forgets a connection.
func (el *eventLoop) drop(lc *loopConn) {
	delete(el.sides, int32(lc.client.fd))
	delete(el.sides, int32(lc.process.fd))
}

// close ends a connection. After a reset, both sides see an error and not an end.
func (el *eventLoop) close(lc *loopConn, reset bool) {
	el.drop(lc)
	lc.conn.mu.Lock()
	lc.conn.ended, lc.conn.inLoop = true, nil
	for _, fd := range []int{lc.client.fd, lc.process.fd} {
		if reset {
			_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		}
		closeSocket(fd)
	}
	lc.conn.mu.Unlock()
	lc.target.remove(lc.conn)
	lc.count()
	<-el.slots
}

func (lc *loopConn) count() {
	lc.now.metrics.received.Add(float64(lc.client.bytes))
	lc.now.metrics.sent.Add(float64(lc.process.bytes))
}

// handOff gives a connection goroutines of its own.
func (el *eventLoop) handOff(lc *loopConn) {
	el.drop(lc)
	el.forget(lc.client.fd)
	el.forget(lc.process.fd)
	el.port.set.serving.Go(func() {
		defer func() { <-el.slots }()
		defer lc.target.remove(lc.conn)
		if !lc.conn.takeOver(lc) {
			lc.count()
			return
		}
		lc.conn.relay(lc.conn.client, lc.now, lc.client.way, lc.process.way, nil)
	})
}
