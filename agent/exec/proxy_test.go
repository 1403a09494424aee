package exec

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/need"
)

// echo serves one connection on a free port of this machine. It sends a greeting, and then everything that it receives,
// until the client closes the connection.
func echo(t *testing.T, network, addr string) (port uint32) {
	t.Helper()
	l, err := net.Listen(network, addr)
	if err != nil {
		need.Missing(t, "%s on loopback: %v", network, err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "hello ") // the client reads it or fails the test
		_, _ = io.Copy(conn, conn)
	}()
	return uint32(l.Addr().(*net.TCPAddr).Port)
}

func TestProxyCarriesBytesBothWays(t *testing.T) {
	need.Root(t)
	big := bytes.Repeat([]byte("x"), 1<<20)
	for _, c := range []struct{ name, network, addr string }{{"IPv4", "tcp4", "127.0.0.1:0"}, {"IPv6", "tcp6", "[::1]:0"}} {
		t.Run(c.name, func(t *testing.T) {
			w := newFakeStream()
			defer close(w.in)
			ended := serve(t, &chrooted{pids: []int{os.Getpid()}}, &pb.Open{Kind: "proxy", Port: echo(t, c.network, c.addr)}, w)
			w.in <- stdin(string(big))
			w.in <- stdin("end")
			w.in <- &pb.Frame{Kind: &pb.Frame_StdinClose{StdinClose: true}}
			must(t, <-ended)
			out, _, code := w.got()
			if want := "hello " + string(big) + "end"; out != want || code != 0 || w.widest > chunk {
				t.Errorf("%d bytes came back of %d, code %d, frames of up to %d bytes", len(out), len(want), code, w.widest)
			}
		})
	}
}

// TestDialReachesOtherMachines: the server names the address, and the node connects to it.
func TestDialReachesOtherMachines(t *testing.T) {
	w := newFakeStream()
	defer close(w.in)
	at := fmt.Sprint("127.0.0.1:", echo(t, "tcp4", "127.0.0.1:0"))
	ended := serve(t, &chrooted{}, &pb.Open{Kind: "dial", Path: at}, w)
	w.in <- stdin("you")
	w.in <- &pb.Frame{Kind: &pb.Frame_StdinClose{StdinClose: true}}
	must(t, <-ended)
	if out, _, code := w.got(); out != "hello you" || code != 0 {
		t.Errorf("%q came back, code %d", out, code)
	}
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	must(t, l.Close())
	if err := <-serve(t, &chrooted{}, &pb.Open{Kind: "dial", Path: l.Addr().String()}, w); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("nothing listens: %v", err)
	}
}

func TestProxiesThatCannotBe(t *testing.T) {
	need.Root(t)
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	closed := uint32(l.Addr().(*net.TCPAddr).Port)
	must(t, l.Close())
	for _, c := range []struct {
		name string
		pids []int
		port uint32
	}{
		{"nothing listens", []int{os.Getpid()}, closed},
		{"a process that has changed its number", []int{os.Getpid(), 1}, echo(t, "tcp4", "127.0.0.1:0")},
	} {
		w := newFakeStream()
		err := <-serve(t, &chrooted{pids: c.pids}, &pb.Open{Kind: "proxy", Port: c.port}, w)
		close(w.in)
		if out, _, code := w.got(); api.CodeOf(err) != api.CodeConflict || out != "" || code != -1 {
			t.Errorf("%s: %v, %q, code %d", c.name, err, out, code)
		}
	}
}

// TestProxyOfAClientThatGoes: when the client disconnects, its session and the connection to the process end too.
func TestProxyOfAClientThatGoes(t *testing.T) {
	need.Root(t)
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	w := newFakeStream()
	ended := serve(t, &chrooted{pids: []int{os.Getpid()}}, &pb.Open{Kind: "proxy", Port: uint32(l.Addr().(*net.TCPAddr).Port)}, w)
	conn, err := l.Accept()
	must(t, err)
	defer conn.Close()
	close(w.in)
	if err := <-ended; err == nil {
		t.Error("a session whose client has gone ended well")
	}
	_, _ = io.Copy(io.Discard, conn) // ends: the agent has closed its end
}
