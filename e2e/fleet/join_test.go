package fleet

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// A machine without power sends nothing, even if the server has not yet acknowledged its last message.
func TestACutLineIsSilent(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a := new(agent)
	conn, err := a.dial(t.Context(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer a.lines[0].TCPConn.Close()
	server, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	socket, err := server.File()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	received := func() uint32 {
		info, err := unix.GetsockoptTCPInfo(int(socket.Fd()), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			t.Fatal(err)
		}
		return info.Segs_in
	}
	if err := unix.SetsockoptInt(int(socket.Fd()), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte("a heartbeat")); err != nil {
		t.Fatal(err)
	}
	err = a.losePower()
	if errors.Is(err, unix.EPERM) { // some kernels ask for CAP_NET_ADMIN
		need.Root(t)
	}
	if err != nil {
		t.Fatal(err)
	}
	before := received()
	time.Sleep(time.Second) // a kernel repeats a packet twice in this time
	if n := received() - before; n > 0 {
		t.Errorf("the server has received %d more packets", n)
	}
}

// A client that dials several servers at once may keep its first connection, and close the later ones.
func TestAMachineWithoutPowerAnswersOnNoConnection(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a := new(agent)
	for range 2 {
		if _, err := a.dial(t.Context(), l.Addr().String()); err != nil {
			t.Fatal(err)
		}
	}
	kept := a.lines[0].TCPConn
	defer kept.Close()
	a.lines[1].Close()
	server, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	err = a.losePower()
	if errors.Is(err, unix.EPERM) { // some kernels ask for CAP_NET_ADMIN
		need.Root(t)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := server.Write([]byte("a probe")); err != nil {
		t.Fatal(err)
	}
	kept.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
	if n, _ := kept.Read(make([]byte, 1)); n > 0 {
		t.Error("the machine's kernel still accepts packets, so the leader takes it for alive")
	}
}
