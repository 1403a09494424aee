package dispatch

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"slipway/api/pb"
	"slipway/e2e/need"
)

// caller is what the credentials tell of a connection.
type caller struct {
	credentials.TLSInfo
	conn net.Conn
}

func (c caller) NetConn() net.Conn { return c.conn }

// heardStream is the stream of an agent that notes what it is sent.
type heardStream struct {
	pb.Agents_AttachServer
	heard chan *pb.ServerMessage
}

func (s *heardStream) Send(m *pb.ServerMessage) error {
	s.heard <- m
	return nil
}

// connect returns both ends of a TCP connection.
func connect(t *testing.T) (server, agent *net.TCPConn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if agent, err = net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr)); err != nil {
		t.Fatal(err)
	}
	if server, err = listener.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close(); agent.Close() })
	return server, agent
}

// cut lets the kernel drop all that arrives for a connection, as if the machine had no power.
func cut(t *testing.T, conn *net.TCPConn) {
	t.Helper()
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	drop := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	if failed := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &drop)
	}); failed != nil {
		t.Fatal(failed)
	}
	if errors.Is(err, unix.EPERM) { // some kernels ask for CAP_NET_ADMIN
		need.Root(t)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestAMachineAnswersForItsAgent: while an agent says nothing, its machine still answers. When it does not, the leader
// sends it a message.
func TestAMachineAnswersForItsAgent(t *testing.T) {
	need.Time(t)
	conn, agent := connect(t)
	ctx := peer.NewContext(t.Context(), &peer.Peer{AuthInfo: caller{conn: conn}})
	stream := &heardStream{heard: make(chan *pb.ServerMessage, 1)}
	s, c := New(Config{Now: time.Now}), &session{socket: askMachine(ctx, time.Now()), stream: stream}
	s.sessions["n1"] = c
	time.Sleep(doubtAfter + probeEvery) // the kernel's clock cannot be virtual
	if n := len(s.silent()); n != 1 {
		t.Errorf("after a while, the leader looks at %d machines again", n)
	}
	if since, attached := s.Unanswered()["n1"]; !attached || !since.IsZero() {
		t.Errorf("the machine has not answered since %s, attached: %t", since, attached)
	}
	cut(t, agent)
	for {
		select {
		case <-stream.heard:
			<-s.Doubts()
			if since := s.Unanswered()["n1"]; since.IsZero() {
				t.Error("a machine that does not answer is not in doubt")
			}
			return
		case <-time.After(100 * time.Millisecond): // polls
			if s.probe(c); time.Since(c.socket.answered) > 3*doubtAfter {
				t.Fatal("a machine that does not answer is sent no message")
			}
		}
	}
}

// TestTheEndOfASessionIsNoticed: the leader's loop checks the nodes then, and the agent has time to come back.
func TestTheEndOfASessionIsNoticed(t *testing.T) {
	s, old := New(Config{Now: time.Now}), &session{node: "n1", socket: &socket{}}
	newer := &session{node: "n1", socket: &socket{}}
	s.sessions["n1"] = newer
	if s.detach(old); len(s.doubts) > 0 || len(s.sessions) != 1 {
		t.Error("the end of a session that was replaced changes something")
	}
	if s.detach(newer); len(s.doubts) != 1 || len(s.sessions) != 0 || s.Heartbeats()["n1"].IsZero() {
		t.Errorf("%d doubts, %d sessions, heard at %s", len(s.doubts), len(s.sessions), s.Heartbeats()["n1"])
	}
}

// TestOnlyOpenTCPConnectionsAreAsked: without a socket, only the heartbeats of the agent count.
func TestOnlyOpenTCPConnectionsAreAsked(t *testing.T) {
	if askMachine(t.Context(), time.Now()) != nil {
		t.Error("a call without a connection is asked")
	}
	conn, _ := connect(t)
	s := askMachine(peer.NewContext(t.Context(), &peer.Peer{AuthInfo: caller{conn: conn}}), time.Now())
	conn.Close()
	if _, open := s.silence(); open {
		t.Error("a closed connection is asked")
	}
}

func TestSilence(t *testing.T) {
	for name, c := range map[string]struct {
		info unix.TCPInfo
		want time.Duration
	}{
		"it answered a moment ago":           {unix.TCPInfo{Last_ack_recv: 700, Last_data_recv: 5000}, 700 * time.Millisecond},
		"or has sent data":                   {unix.TCPInfo{Last_ack_recv: 5000, Last_data_recv: 600}, 600 * time.Millisecond},
		"three questions without an answer":  {unix.TCPInfo{Last_ack_recv: 3900, Last_data_recv: 9000, Probes: 3}, 3900 * time.Millisecond},
		"data that was sent again and again": {unix.TCPInfo{Last_ack_recv: 3900, Last_data_recv: 9000, Retransmits: 4}, 3900 * time.Millisecond},
		"this machine was paused":            {unix.TCPInfo{Last_ack_recv: 60_000, Last_data_recv: 60_000, Probes: 1}, 2 * askEvery},
	} {
		if got := silenceOf(&c.info); got != c.want {
			t.Errorf("%s: silent for %s, want %s", name, got, c.want)
		}
	}
}
