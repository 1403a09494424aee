package peers

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// sendBuffer is large because packets for a dead peer stay in it while the kernel looks for that peer.
	sendBuffer = 8 << 20
	packetMax  = 2048
	usualTTL   = 64
)

// link has the sockets at the node's gateway address. Only the monitor's loop calls its methods.
type link struct {
	// onMessage returns the answer to a router's packet, or nil. onICMP takes an ICMP message.
	onMessage func(b []byte, from netip.Addr) []byte
	onICMP    func(b []byte, from netip.Addr)

	addr    netip.Addr
	icmp    *net.IPConn
	udp     *net.UDPConn // nil while the port is taken, as it is by the previous router during a handover
	readers sync.WaitGroup
}

// open opens the sockets that are not open yet. After an error, nothing can be sent.
func (l *link) open(addr netip.Addr) error {
	if addr != l.addr {
		l.close()
		l.addr = addr
	}
	if l.icmp == nil {
		c, err := net.ListenIP("ip4:1", &net.IPAddr{IP: addr.AsSlice()})
		if err != nil {
			return err
		}
		l.icmp = c
		enlarge(c)
		l.readers.Go(func() { l.readICMP(c) })
	}
	if l.udp == nil {
		if c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: addr.AsSlice(), Port: Port}); err == nil {
			l.udp = c
			enlarge(c)
			l.readers.Go(func() { l.readUDP(c) })
		}
	}
	return nil
}

func (l *link) close() {
	if l.icmp != nil {
		_ = l.icmp.Close()
	}
	if l.udp != nil {
		_ = l.udp.Close()
	}
	l.readers.Wait()
	l.icmp, l.udp = nil, nil
}

func (l *link) readICMP(c *net.IPConn) {
	buf := make([]byte, packetMax)
	for {
		n, from, err := c.ReadFromIP(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			addr, _ := netip.AddrFromSlice(from.IP)
			l.onICMP(buf[:n], addr.Unmap())
		}
	}
}

func (l *link) readUDP(c *net.UDPConn) {
	buf := make([]byte, packetMax)
	for {
		n, from, err := c.ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || from.Port() != Port {
			continue
		}
		if answer := l.onMessage(buf[:n], from.Addr()); answer != nil {
			_ = sendTo(c, answer, from.Addr(), usualTTL) // the peer asks again
		}
	}
}

// send sends probes. One that cannot be sent counts as lost, because requests would not get through either. Full
// sockets are replaced, so that dead peers do not keep the probes from the others.
func (l *link) send(probes []probe, question []byte) {
	var err error
	for _, p := range probes {
		to := gateway(p.Subnet)
		if p.question && l.udp != nil {
			err = errors.Join(err, sendTo(l.udp, question, to, usualTTL))
		}
		if p.echo {
			err = errors.Join(err, sendTo(l.icmp, echoRequest, to, usualTTL))
		}
		if p.expiring {
			err = errors.Join(err, sendTo(l.icmp, echoRequest, to.Next(), p.hops()))
		}
	}
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.ENOBUFS) {
		l.close()
	}
}

// hops returns the TTL with which a packet for one of a peer's processes expires at that peer.
func (p Peer) hops() int {
	if p.Relayed {
		return 2
	}
	return 1
}

// sendTo sends one packet, and never waits.
func sendTo(c syscall.Conn, b []byte, to netip.Addr, ttl int) error {
	return control(c, func(fd int) error {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_TTL, ttl); err != nil {
			return err
		}
		return unix.Sendto(fd, b, unix.MSG_DONTWAIT, &unix.SockaddrInet4{Addr: to.As4(), Port: Port})
	})
}

// enlarge gives a socket its send buffer. Without the right to do so, the buffer keeps its size.
func enlarge(c syscall.Conn) {
	_ = control(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, sendBuffer) })
}

func control(c syscall.Conn, f func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	if closed := raw.Control(func(fd uintptr) { err = f(int(fd)) }); closed != nil {
		return closed
	}
	return err
}
