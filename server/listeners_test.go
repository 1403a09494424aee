package server

import (
	"io"
	"log/slog"
	"net"
	"testing"
)

func TestASecondAddressForClients(t *testing.T) {
	first, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := alsoAt(first, "127.0.0.2", slog.New(slog.DiscardHandler))
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, host := range []string{"127.0.0.1", "127.0.0.2"} {
		client, err := net.Dial("tcp", net.JoinHostPort(host, port))
		if err != nil {
			t.Fatal(err)
		}
		conn, err := l.Accept()
		if _, tcp := conn.(*net.TCPConn); !tcp { // the leader asks the kernel about the sessions of agents
			t.Fatalf("%T, %v", conn, err)
		}
		conn.Close()
		io.Copy(io.Discard, client)
		client.Close()
	}
	l.Close()
	if _, err := net.Dial("tcp", net.JoinHostPort("127.0.0.2", port)); err == nil {
		t.Error("the second address stays open")
	}
}
