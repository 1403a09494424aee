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
	if _, err := a.dial(t.Context(), l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	defer a.line.TCPConn.Close()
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
	if _, err := a.line.Write([]byte("a heartbeat")); err != nil {
		t.Fatal(err)
	}
	a.dead.Store(true)
	err = a.line.cut()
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
