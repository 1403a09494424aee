package acmetest

import (
	"fmt"
	"io"
	"net"
	"testing"
)

// Forward passes the connections to an address on to a port of the rack, like a load balancer.
func Forward(t *testing.T, from string, to int) {
	t.Helper()
	l, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			go join(in, fmt.Sprint("127.0.0.1:", to))
		}
	}()
}

// join connects a client with an address until both have finished.
func join(in net.Conn, addr string) {
	defer in.Close()
	out, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer out.Close()
	go func() {
		_, _ = io.Copy(out, in) // the other direction ends the connection
		_ = out.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(in, out)
}
