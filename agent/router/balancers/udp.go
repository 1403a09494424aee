package balancers

import (
	"container/list"
	"errors"
	"hash/fnv"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	datagramMax = 64 << 10
	// receiveBuffer holds the datagrams of a burst.
	receiveBuffer = 4 << 20
)

// control is the control message with the address of the node that a client used (IP_PKTINFO, ip(7)). Answers that
// leave with it come from that address.
type control [unix.SizeofCmsghdr + 24]byte

// flow identifies a session.
type flow struct {
	client netip.AddrPort
	node   control
}

// sessions are those of one port.
type sessions struct {
	port      *port
	most, own int // sessionsMax and sourceMax; smaller in tests

	mu sync.Mutex

	known   map[flow]*session
	all     *list.List // longest silent client first
	sources map[netip.Addr]*list.List
}

// session is the datagrams between a client and a process.
type session struct {
	flow
	of      *sessions
	socket  *net.UDPConn // of the port
	process *net.UDPConn // connected to the process
	target  *target
	last    atomic.Int64 // when a datagram passed, Unix nanoseconds
	// all and own are the places in the lists; nil after the end. sessions.mu guards them.
	all, own *list.Element
}

func newSessions(p *port) *sessions {
	return &sessions{port: p, most: sessionsMax, own: sourceMax, known: map[flow]*session{}, all: list.New(),
		sources: map[netip.Addr]*list.List{}}
}

// prepare makes a socket tell which address a datagram was sent to.
func prepare(c *net.UDPConn) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) {
		// Without the right to do so, the buffer keeps its size.
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer)
		family, _ := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DOMAIN) // it has one
		if family == unix.AF_INET6 {
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
		} else {
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
		}
	})
	if failed != nil {
		return failed
	}
	return err
}

// serve passes the datagrams of clients on until the socket is closed or released.
func (u *sessions) serve(c *net.UDPConn) {
	buf, oob := make([]byte, datagramMax), make([]byte, 2*len(control{}))
	for {
		n, used, _, from, err := c.ReadMsgUDPAddrPort(buf, oob)
		if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		if err != nil { // no memory, perhaps
			time.Sleep(retryEvery)
			continue
		}
		now := u.port.now.Load()
		if !now.allows(from.Addr()) {
			now.metrics.denied.Inc()
			continue
		}
		f := flow{client: from}
		copy(f.node[:], oob[:used])
		f.node.anyInterface()
		u.send(c, f, buf[:n], now)
	}
}

// anyInterface lets an answer leave through whatever interface leads to the client.
func (c *control) anyInterface() {
	const head = unix.SizeofCmsghdr
	if h := unix.IPPROTO_IPV6; int(c[8]) == h {
		clear(c[head+16 : head+20]) // the last field of in6_pktinfo
	} else {
		clear(c[head : head+4]) // the first field of in_pktinfo
	}
}

// message returns the part of the control message that is used; nil if there is none.
func (c *control) message() []byte {
	if n := int(c[0]); n > 0 && n <= len(c) { // all platforms are little endian
		return c[:n]
	}
	return nil
}

// send passes a datagram on to a process. If one does not accept it, another one gets it.
func (u *sessions) send(c *net.UDPConn, f flow, datagram []byte, now *settings) {
	for range 2 {
		s := u.find(c, f, now)
		if s == nil {
			now.metrics.nobody.Inc()
			return
		}
		s.last.Store(time.Now().UnixNano())
		if _, err := s.process.Write(datagram); err == nil {
			now.metrics.received.Add(float64(len(datagram)))
			return
		}
		s.target.setSuspect()
		now.metrics.failed.Inc()
		s.end()
	}
}

// find returns the session of a client, or a new one; nil if no process can take it.
func (u *sessions) find(c *net.UDPConn, f flow, now *settings) *session {
	u.mu.Lock()
	s := u.known[f]
	if s != nil {
		u.all.MoveToBack(s.all)
		u.sources[f.client.Addr()].MoveToBack(s.own)
	}
	u.mu.Unlock()
	if s != nil {
		return s
	}
	t := u.port.chooseFor(f.client)
	if t == nil {
		return nil
	}
	process, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(t.id.addr))
	if err != nil {
		return nil
	}
	s = &session{flow: f, of: u, socket: c, process: process, target: t}
	if !t.add(s) {
		_ = process.Close()
		return nil
	}
	u.keep(s)
	now.metrics.opened.Inc()
	u.port.set.serving.Go(func() { s.answer(now) })
	return s
}

// keep adds a session. If there are too many, it ends the one whose client was silent for longest.
func (u *sessions) keep(s *session) {
	u.mu.Lock()
	source := u.sources[s.client.Addr()]
	if source == nil {
		source = list.New()
		u.sources[s.client.Addr()] = source
	}
	var over *session
	if source.Len() >= u.own {
		over = source.Front().Value.(*session)
	} else if len(u.known) >= u.most {
		over = u.all.Front().Value.(*session)
	}
	u.known[s.flow], s.all, s.own = s, u.all.PushBack(s), source.PushBack(s)
	u.mu.Unlock()
	if over != nil {
		u.port.now.Load().metrics.evicted.Inc()
		over.end()
	}
}

// end implements member.
func (s *session) end() {
	u := s.of
	u.mu.Lock()
	known := s.all != nil
	if known {
		u.all.Remove(s.all)
		source := u.sources[s.client.Addr()]
		source.Remove(s.own)
		if source.Len() == 0 {
			delete(u.sources, s.client.Addr())
		}
		delete(u.known, s.flow)
		s.all, s.own = nil, nil
	}
	u.mu.Unlock()
	if known {
		_ = s.process.Close()
		s.target.remove(s)
	}
}

// sweep ends the sessions in which no datagram has passed for the limit.
func (u *sessions) sweep(now time.Time, limit time.Duration) {
	before := now.Add(-limit).UnixNano()
	u.mu.Lock()
	var idle []*session
	for _, s := range u.known {
		if s.last.Load() < before {
			idle = append(idle, s)
		}
	}
	u.mu.Unlock()
	for _, s := range idle {
		s.end()
	}
}

// release makes serve return, and keeps the sockets open for answers.
func (u *sessions) release(sockets []socket) {
	for _, s := range sockets {
		_ = s.udp.SetReadDeadline(time.Unix(1, 0))
	}
}

func (u *sessions) endAll() { u.sweep(time.Now().Add(time.Hour), 0) }

// buffers are for answers. A session takes one only while it has a datagram, because most sessions wait.
var buffers = sync.Pool{New: func() any { return new([datagramMax]byte) }}

// answer passes the datagrams of the process on to the client until the session ends.
func (s *session) answer(now *settings) {
	defer s.end()
	raw, err := s.process.SyscallConn()
	if err != nil {
		return
	}
	for {
		var n int
		var failed error
		var buf *[datagramMax]byte
		err := raw.Read(func(fd uintptr) bool {
			buf = buffers.Get().(*[datagramMax]byte)
			for n, failed = unix.Read(int(fd), buf[:]); failed == unix.EINTR; {
				n, failed = unix.Read(int(fd), buf[:])
			}
			if failed == unix.EAGAIN {
				buffers.Put(buf)
			}
			return failed != unix.EAGAIN
		})
		if err != nil {
			return
		}
		if failed == nil {
			s.last.Store(time.Now().UnixNano())
			now.metrics.sent.Add(float64(n))
			_, _, _ = s.socket.WriteMsgUDPAddrPort(buf[:n], s.node.message(), s.client) // lost, as UDP may lose it
		}
		buffers.Put(buf)
		if failed != nil { // the process does not listen
			s.target.setSuspect()
			return
		}
	}
}

// chooseFor returns the target for a client, or nil. Every router chooses the same one, so that a client keeps its
// process when the router is replaced.
func (p *port) chooseFor(client netip.AddrPort) (best *target) {
	var most uint64
	bestRank := rankNever
	from := netip.AddrPortFrom(client.Addr().Unmap(), client.Port()).String()
	for _, t := range p.now.Load().targets {
		h := fnv.New64a()
		_, _ = h.Write([]byte(from)) // a hash never fails
		_, _ = h.Write([]byte(t.id.process))
		score := h.Sum64() >> 1
		if rank := t.rank(); rank < bestRank || rank == bestRank && best != nil && score > most {
			best, most, bestRank = t, score, rank
		}
	}
	return best
}
