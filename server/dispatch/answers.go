package dispatch

import (
	"context"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/peer"

	"slipway/api"
	"slipway/api/pb"
)

// This machine's kernel asks the machine at the other end of each session every second whether it is there, with the
// keepalive probes of TCP. The answer costs no process anything, and is in time even if the machine is very busy. So a
// node without power or network is found soon, although agents say little.
//
// The kernel sends each probe only once. If the last answer is older than doubtAfter, a packet may have been lost, and
// the leader sends an empty message: the kernel repeats that after 0.2 s, 0.4 s and so on, until there is an answer.
const (
	askEvery   = time.Second
	askMax     = 15 * time.Second // then TCP gives the connection up
	doubtAfter = 2 * time.Second
	probeEvery = 500 * time.Millisecond // for answers that are older than doubtAfter
)

// socket is the connection of a session. The other fields are guarded by Server.mu.
type socket struct {
	syscall.RawConn
	answered time.Time // by the machine, when the leader last looked
	doubted  bool      // the machine had not answered for doubtAfter then, and was sent a message
}

// askMachine lets the kernel ask the machine at the other end of a call's connection, if that is a TCP connection.
func askMachine(ctx context.Context, now time.Time) *socket {
	p, _ := peer.FromContext(ctx)
	if p == nil {
		return nil
	}
	info, ok := p.AuthInfo.(interface{ NetConn() net.Conn })
	if !ok {
		return nil
	}
	tcp, ok := info.NetConn().(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil // it is closed: the session is about to end
	}
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: askEvery, Interval: askEvery}) // fails if closed
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(askMax.Milliseconds()))
	})
	return &socket{RawConn: raw, answered: now}
}

// silence returns for how long the machine has not answered, or false if the connection is closed.
func (s *socket) silence() (time.Duration, bool) {
	var info *unix.TCPInfo
	err := s.Control(func(fd uintptr) {
		info, _ = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) // nil if it fails
	})
	if err != nil || info == nil {
		return 0, false
	}
	return silenceOf(info), true
}

// silenceOf returns for how long a machine has not answered. If this machine was paused, nobody was asked meanwhile:
// each question that was sent counts for no more than the time until the next.
func silenceOf(info *unix.TCPInfo) time.Duration {
	last := min(info.Last_ack_recv, info.Last_data_recv)
	asked := time.Duration(info.Probes) + time.Duration(info.Retransmits)
	return min(time.Duration(last)*time.Millisecond, (asked+1)*askEvery)
}

// followAnswers keeps the times at which the machines have answered, until ctx ends.
func (s *Server) followAnswers(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.Resumed()
			for _, c := range s.silent() {
				s.probe(c)
			}
		}
	}
}

// silent returns the sessions whose machines have not answered for doubtAfter, as far as the leader has looked.
func (s *Server) silent() (out []*session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.sessions {
		if c.socket != nil && s.cfg.Now().Sub(c.socket.answered) >= doubtAfter {
			out = append(out, c)
		}
	}
	return out
}

// probe asks the kernel about a session, and sends the machine a message if it does not answer.
func (s *Server) probe(c *session) {
	silence, open := c.socket.silence()
	if !open {
		silence = 0 // nobody can tell, and the session is about to end
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.socket.answered = s.cfg.Now().Add(-silence)
	doubt := silence >= doubtAfter
	if doubt && !c.socket.doubted {
		go c.send(&pb.ServerMessage{}) // if it fails, the session ends
		s.doubt()
	}
	c.socket.doubted = doubt
}

// doubt lets the leader's loop check the nodes.
func (s *Server) doubt() {
	select {
	case s.doubts <- struct{}{}:
	default: // the loop has not taken the last one
	}
}

// Doubts receives a value when another machine does not answer, or a session has ended.
func (s *Server) Doubts() <-chan struct{} { return s.doubts }

// Unanswered returns since when the machines of the nodes with sessions have not answered; zero if they answer.
func (s *Server) Unanswered() map[api.NodeID]time.Time {
	for _, c := range s.silent() {
		s.probe(c) // followAnswers may be late on a busy machine
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make(map[api.NodeID]time.Time, len(s.sessions))
	for id, c := range s.sessions {
		switch {
		case c.socket == nil:
		case c.socket.doubted:
			out[id] = c.socket.answered
		default:
			out[id] = time.Time{}
		}
	}
	return out
}
