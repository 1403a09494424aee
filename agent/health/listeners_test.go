package health

import (
	"net"
	"os"
	"slices"
	"testing"

	"slipway/internal/isolation"
)

func TestListenersLeaveOutTheLoopback(t *testing.T) {
	for addr, want := range map[string]bool{":0": true, "127.0.0.1:0": false} {
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer tcp.Close()
		udp, err := net.ListenPacket("udp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer udp.Close()
		ports, err := Listeners(os.Getpid())
		for _, port := range []isolation.Port{
			{Number: tcp.Addr().(*net.TCPAddr).AddrPort().Port()},
			{Number: udp.LocalAddr().(*net.UDPAddr).AddrPort().Port(), UDP: true},
		} {
			if slices.Contains(ports, port) != want {
				t.Errorf("%+v at %s: listeners are %v, %v", port, addr, ports, err)
			}
		}
	}
}
