package router

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// refusing returns an address that refuses connections. Its port is bound, so that no other test gets it, but nobody
// listens on it.
func refusing(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	addr, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", addr.(*unix.SockaddrInet4).Port)
}

// TestManyRefused: of eight processes, seven refuse connections. Even the first request must reach the other one.
func TestManyRefused(t *testing.T) {
	t.Parallel()
	live := backend(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })
	for i := range 10 {
		addrs := []string{live}
		for range 7 {
			addrs = append(addrs, refusing(t))
		}
		g := newRig(t)
		g.apply(routeTo(addrs...))
		if resp, body := g.do("POST", "/", strings.NewReader("echo")); resp.StatusCode != 200 || body != "echo" {
			t.Errorf("router %d: %s %q, want 200", i, resp.Status, body)
		}
	}
}

// An overloaded process may answer only on the connections that it already has, so a retry must not replace them.
func TestAFailedDialClosesNoIdleConnection(t *testing.T) {
	t.Parallel()
	addrs := []string{backend(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RemoteAddr) })}
	g := newRig(t)
	g.apply(routeTo(addrs...))
	_, first := g.do("GET", "/", nil)
	for range 7 {
		addrs = append(addrs, refusing(t))
	}
	g.apply(routeTo(addrs...))
	for range 20 {
		if resp, from := g.do("GET", "/", nil); from != first {
			t.Fatalf("%s over the connection from %s, want the one from %s", resp.Status, from, first)
		}
	}
	if g.router.counters.retries.Load() == 0 {
		t.Error("no request was retried")
	}
}

// TestRetryInNewTable: a new table arrives while a connection is refused. The next attempt must go to the target in the
// new table.
func TestRetryInNewTable(t *testing.T) {
	t.Parallel()
	old, fresh := "127.0.0.1:1", "127.0.0.1:2"
	g := newRig(t)
	g.apply(routeTo(old))
	f := &proxyRequest{router: g.router, route: g.router.table.Load().Find("app.test"), w: httptest.NewRecorder(), r: httptest.NewRequest("GET", "/", nil)}
	if !f.acquireTarget("app.test") {
		t.Fatal("no target in the first table")
	}
	var tried []string
	f.send("app.test", func(bool) *failure {
		tried = append(tried, f.target.ID.Addr)
		if len(tried) > 1 {
			return nil
		}
		g.apply(routeTo(fresh))
		return &failure{err: errors.New("refused"), dial: true, retryable: true}
	})
	f.releaseTarget()
	if len(tried) != 2 || tried[1] != fresh {
		t.Errorf("tried %v, want %s and then %s", tried, old, fresh)
	}
}

// TestRetryAdmits: between two attempts, the host moves to a service that does not allow the client. There must be no
// second attempt.
func TestRetryAdmits(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	g.apply(routeTo("127.0.0.1:1"))
	w := httptest.NewRecorder()
	f := &proxyRequest{router: g.router, route: g.router.table.Load().Find("app.test"), w: w, r: httptest.NewRequest("GET", "/", nil)}
	if !f.acquireTarget("app.test") {
		t.Fatal("no target in the first table")
	}
	tries := 0
	f.send("app.test", func(bool) *failure {
		if tries++; tries > 1 {
			return nil
		}
		closed := routeTo("127.0.0.1:2")
		closed.Key = api.ServiceKey{App: "other", Service: "web"}
		closed.Whitelist = []string{"10.0.0.0/8"}
		g.apply(closed)
		return &failure{err: errors.New("refused"), dial: true, retryable: true}
	})
	f.releaseTarget()
	if tries != 1 || w.Code != http.StatusBadGateway {
		t.Errorf("%d tries, status %d: want one try and 502", tries, w.Code)
	}
}

// TestExpectContinue: a client expects "100 Continue" for a body that is too large for the router to keep. It must get
// this response exactly once, even if the process sends it too.
func TestExpectContinue(t *testing.T) {
	t.Parallel()
	const size = replayBodyMax + 1000
	addr := rawBackend(t, func(c net.Conn, br *bufio.Reader) {
		r, err := http.ReadRequest(br)
		if err != nil {
			return
		}
		io.WriteString(c, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")
		n, _ := io.Copy(io.Discard, r.Body)
		body := fmt.Sprint(n)
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	})
	g := newRig(t)
	g.apply(routeTo(addr))
	for range 30 {
		reply := g.raw(fmt.Sprintf("POST / HTTP/1.1\r\nHost: app.test\r\nExpect: 100-continue\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s",
			size, strings.Repeat("x", size)))
		if n := strings.Count(reply, "HTTP/1.1 100 "); n != 1 || !strings.HasPrefix(reply, "HTTP/1.1 100 ") || !strings.HasSuffix(reply, fmt.Sprint(size)) {
			t.Fatalf("%d times told to go on: %q", n, reply)
		}
	}
}

// TestExpectationOfTheProcess: the process decides whether it wants a body, whatever its size. If it does not say so,
// it gets the body after a while.
func TestExpectationOfTheProcess(t *testing.T) {
	t.Parallel()
	var refuses atomic.Bool
	g := newRig(t)
	g.apply(routeTo(rawBackend(t, func(c net.Conn, br *bufio.Reader) {
		r, err := http.ReadRequest(br)
		switch {
		case err != nil:
		case r.Header.Get("Expect") != "100-continue":
			io.WriteString(c, "HTTP/1.1 500 Not asked\r\nContent-Length: 0\r\n\r\n")
		case refuses.Load():
			io.WriteString(c, "HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n")
		default:
			n, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nX-Read: %d\r\nContent-Length: 0\r\n\r\n", n)
		}
	})))
	const head = "POST / HTTP/1.1\r\nHost: app.test\r\nExpect: 100-continue\r\nConnection: close\r\n"
	refuses.Store(true)
	for _, length := range []string{"Content-Length: 5", "Content-Length: 30000000", "Transfer-Encoding: chunked"} {
		if reply := g.raw(head + length + "\r\n\r\n"); statusLine(reply) != "HTTP/1.1 401 Unauthorized" {
			t.Errorf("%s: answered %q, want the word of the process", length, reply)
		}
	}
	refuses.Store(false)
	reply := g.raw(head + "Content-Length: 5\r\n\r\nhello")
	if rest, told := strings.CutPrefix(reply, "HTTP/1.1 100 Continue\r\n\r\n"); !told || !strings.Contains(rest, "X-Read: 5\r\n") {
		t.Errorf("answered %q, want to be told to go on, and that 5 bytes were read", reply)
	}
}

// TestServiceMetrics: the metrics count open requests, and those that the router refused, by service.
func TestServiceMetrics(t *testing.T) {
	t.Parallel()
	entered, block := make(chan struct{}), make(chan struct{})
	addr := backend(t, func(http.ResponseWriter, *http.Request) { close(entered); <-block })
	g := newRig(t)
	g.apply(routeTo(addr))
	done := make(chan struct{})
	go func() { defer close(done); g.get("/") }()
	<-entered
	expect := func(lines ...string) {
		t.Helper()
		eventually(t, "metrics", func() (bool, string) {
			b, err := g.client.Metrics(t.Context())
			for _, line := range lines {
				if err != nil || !strings.Contains(string(b), line+"\n") {
					return false, fmt.Sprintf("without %s: %v", line, err)
				}
			}
			return true, ""
		})
	}
	labels := `{app="app",service="web"}`
	expect("slipway_router_in_flight"+labels+" 1", `slipway_router_process_in_flight{process="`+string(process(addr))+`"} 1`)
	close(block)
	<-done
	g.apply(routeTo())
	g.get("/")
	expect("slipway_router_in_flight"+labels+" 0", "slipway_router_errors_total"+labels+" 1",
		`slipway_router_requests_total{app="app",code="200",service="web"} 1`,
		`slipway_router_requests_total{app="app",code="503",service="web"} 1`, "slipway_router_table_version 2")
}
