package health

import (
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"slipway/api"
)

// listener returns the port of a server that writes a text to each client.
func listener(t *testing.T, says string) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Read(make([]byte, 100))
			_, _ = io.WriteString(conn, says)
			conn.Close()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

func TestWhatAPortSpeaks(t *testing.T) {
	const closed = 1
	web, ssh, mute := listener(t, "HTTP/1.1 400 Bad Request\r\n\r\n"), listener(t, "SSH-2.0\r\n"), listener(t, "")
	sockets := func() []string { return []string{fmt.Sprint("tcp 0.0.0.0:", ssh), fmt.Sprint("tcp 0.0.0.0:", web)} }
	for port, want := range map[int][]Ports{
		web: {{}}, ssh: {{NotHTTP: true}}, mute: {{}, {}, {NotHTTP: true}}, closed: {{Web: web}},
	} {
		a := &api.Assignment{Kind: api.KindService,
			Spec: api.ServiceSpec{Port: api.Port{Number: port, Scheme: api.SchemeHTTP}, Health: api.Health{TCP: true}}}
		asker := NewPortAsker(a, "127.0.0.1", sockets)
		for i := range want {
			if got := asker.Look(t.Context(), time.Minute); got != want[i] {
				t.Errorf("port %d, look %d: %+v, want %+v", port, i, got, want[i])
			}
		}
		if asker.Done() == (port == closed) {
			t.Errorf("port %d: done is %t", port, asker.Done())
		}
	}
}
