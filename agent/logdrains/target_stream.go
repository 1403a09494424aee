package logdrains

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"slipway/api"
	"slipway/api/endpoint"
	"slipway/internal/forbidden"
	"slipway/internal/isolation"
)

const (
	// connectMax limits a connection attempt, with the TLS handshake.
	connectMax = 10 * time.Second
	// silentMax is how long a receiver may leave data unacknowledged. Without it, the kernel takes 15 minutes to notice
	// that a machine is gone.
	silentMax = time.Minute
	// tcpUserTimeout is TCP_USER_TIMEOUT of tcp(7).
	tcpUserTimeout = 18
)

// stream is a syslog server that is reached over TCP or TLS.
type stream struct {
	sender
	endpoint endpoint.Endpoint
	trust    *tls.Config
	buf      []byte
	open     *connection // nil if there is none
	flight   flight      // of the newest connection
}

// Send writes the lines to the connection.
func (s *stream) Send(ctx context.Context, lines []logLine) outcome {
	if s.open == nil {
		c, err := s.connect(ctx)
		if err != nil {
			return outcome{Verdict: sendAgain, Problem: fmt.Sprintf("connect to %s: %v", s.endpoint.Address, err)}
		}
		s.open, s.flight = c, flight{}
	}
	s.buf = s.buf[:0]
	for i := range lines {
		start := len(s.buf)
		s.buf = appendFrame(s.buf, &lines[i], &s.endpoint)
		s.flight.add(len(s.buf) - start)
	}
	select {
	case <-s.open.gone: // what is written now would be lost without an error
		return s.broken(errors.New("the receiver closed the connection"))
	default:
	}
	conn := s.open
	stop := context.AfterFunc(ctx, func() { _ = conn.SetWriteDeadline(time.Unix(1, 0)) })
	defer stop()
	n, err := conn.Write(s.buf)
	s.flight.written += uint64(n)
	switch {
	case err == nil:
		s.settleArrived()
		return outcome{}
	case ctx.Err() != nil:
		s.open.finish()
	case errors.Is(err, syscall.EPIPE):
		<-conn.gone // it had ended before, and tells how
	default:
		conn.failed = true
	}
	return s.broken(err)
}

// sender is the app for which a target connects.
type sender struct {
	gate *isolation.Gate
	app  api.AppName
}

// check keeps the drain of a manifest away from the node's own services, and from the processes that its app may not
// call. It may reach the rest of the rack, where an app can run a syslog server. check gets the address after the name
// was looked up.
func (s sender) check(e *endpoint.Endpoint, network, address string) error {
	if !e.Guarded {
		return nil
	}
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return err
	}
	if forbidden.Classify(at.Addr(), own, nil) != forbidden.Allowed {
		return fmt.Errorf("the manifest of an app may not send logs to %s; an admin can: slipway rack drains add",
			at.Addr().Unmap())
	}
	return s.gate.CheckAddress(s.app, at.Addr(), isolation.Port{Number: at.Port(), UDP: network == "udp"})
}

// broken ends a connection that does not work any more.
func (s *stream) broken(err error) outcome {
	s.end()
	return outcome{Verdict: targetBroken, Problem: fmt.Sprintf("%s: %v", s.endpoint.Address, err)}
}

func (s *stream) end() {
	s.settleArrived()
	_ = s.open.Close()
	<-s.open.gone
	s.open = nil
}

// settleArrived forgets the lines that have arrived.
func (s *stream) settleArrived() {
	pending, held := s.open.pending()
	s.flight.settle(time.Now(), pending, held)
}

// Unsettled returns how many of the newest lines may not have arrived.
func (s *stream) Unsettled() int {
	if s.open != nil {
		s.settleArrived()
	}
	return s.flight.lines
}

func (s *stream) connect(ctx context.Context) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, connectMax)
	defer cancel()
	d := &net.Dialer{Control: func(_, address string, raw syscall.RawConn) error {
		if err := s.check(&s.endpoint, "tcp", address); err != nil {
			return err
		}
		return raw.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(silentMax.Milliseconds()))
		})
	}}
	if s.endpoint.Network != "tls" {
		c, err := d.DialContext(ctx, "tcp", s.endpoint.Address)
		if err != nil {
			return nil, err
		}
		return newConnection(c, c), nil
	}
	c, err := (&tls.Dialer{NetDialer: d, Config: s.trust}).DialContext(ctx, "tcp", s.endpoint.Address)
	if err != nil {
		return nil, err
	}
	return newConnection(c, c.(*tls.Conn).NetConn()), nil
}

// Gone returns a channel that is closed when the connection ends.
func (s *stream) Gone() <-chan struct{} {
	if s.open == nil {
		return nil
	}
	return s.open.gone
}

// Close ends the connection. Before, it waits until the receiver has read everything, but not for long.
func (s *stream) Close() {
	if s.open != nil {
		s.open.finish()
		s.end()
	}
}

// packets is a syslog server that is reached over UDP.
type packets struct {
	sender
	endpoint endpoint.Endpoint
	buf      []byte
	conn     net.Conn
	gone     chan struct{} // never closed
	flight   flight        // in datagrams, not bytes
}

// unheardMax is how many datagrams may be sent before the other machine says that nobody listens. It does so about once
// in a second.
const unheardMax = 10_000

// Send writes each line as one datagram.
func (p *packets) Send(ctx context.Context, lines []logLine) outcome {
	if p.conn == nil {
		var err error
		p.gone = make(chan struct{})
		d := &net.Dialer{Timeout: connectMax, Control: func(_, address string, _ syscall.RawConn) error {
			return p.check(&p.endpoint, "udp", address)
		}}
		if p.conn, err = d.DialContext(ctx, "udp", p.endpoint.Address); err != nil {
			p.conn = nil
			return outcome{Verdict: sendAgain, Problem: fmt.Sprintf("connect to %s: %v", p.endpoint.Address, err)}
		}
		p.flight = flight{}
	}
	for range lines {
		p.flight.add(1)
	}
	for i := range lines {
		p.buf = appendMessage(p.buf[:0], &lines[i], &p.endpoint)
		if _, err := p.conn.Write(p.buf); err != nil { // nobody listened to an earlier one
			p.Close()
			return outcome{Verdict: targetBroken, Problem: fmt.Sprintf("%s: %v", p.endpoint.Address, err)}
		}
		p.flight.written++
	}
	return outcome{}
}

// Unsettled returns how many of the newest lines may not have arrived.
func (p *packets) Unsettled() int {
	p.flight.settle(time.Now(), 0, unheardMax)
	return p.flight.lines
}

// Gone returns a channel that is never closed: only the next write tells that nobody has listened.
func (p *packets) Gone() <-chan struct{} { return p.gone }

// Close closes the socket.
func (p *packets) Close() {
	if p.conn != nil {
		_ = p.conn.Close()
		p.conn = nil
	}
}
