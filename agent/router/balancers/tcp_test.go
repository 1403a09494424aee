package balancers

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// TestTCP: connections go to the copy with the fewest, and to another one if it refuses. The end of one direction is
// passed on, while the other goes on. A client outside the whitelist is refused. A removed balancer closes its port.
func TestTCP(t *testing.T) {
	a, b := tcp(t, "a"), tcp(t, "b")
	g := start(t, api.Balancer{Name: "db"})
	g.apply(a, b)
	count := map[*backend]int{}
	var clients []*client
	for i := range 10 {
		c := g.dial()
		count[c.expect(fmt.Sprint("hello ", i), a, b)]++
		clients = append(clients, c)
	}
	if count[a] != 5 || count[b] != 5 {
		t.Errorf("%d connections to a, %d to b", count[a], count[b])
	}
	if s := g.set.Status(); s[0].Connections != 10 {
		t.Errorf("status %+v", s)
	}
	clients[0].Conn.(*net.TCPConn).CloseWrite()
	if rest, err := io.ReadAll(clients[0].read); err != nil || !strings.HasSuffix(string(rest), " bye\n") {
		t.Errorf("after the client's end: %q, %v", rest, err)
	}
	a.stop()
	for range 4 {
		g.dial().expect("again", b)
	}

	g.route.Balancers[0].Whitelist = []string{"10.0.0.0/8"}
	g.apply(b)
	if !g.refuses("let me in") {
		t.Error("a client outside the whitelist is not refused")
	}
	g.route.Balancers[0].Whitelist, g.route.Denylist = nil, []string{"127.0.0.0/8"}
	g.apply(b)
	if !g.refuses("let me in") {
		t.Error("a client on the service's denylist is not refused")
	}
	clients[1].expect("still here", a, b)
	g.set.Apply(api.RouteTable{})
	if c, err := net.Dial("tcp", g.addr()); err == nil {
		c.Close()
		t.Error("the port of a removed balancer is open")
	}
}

// TestWaitsForACopy: a client that connects while a service has no copy waits for the next one.
func TestWaitsForACopy(t *testing.T) {
	g := start(t, api.Balancer{})
	g.apply()
	c, a := g.dial(), tcp(t, "a")
	time.AfterFunc(3*retryEvery, func() { g.set.Apply(g.table(a)) })
	c.expect("anybody?", a)
}

// TestDrain: a copy that is taken away gets no new connections. The open ones live until the drain limit.
func TestDrain(t *testing.T) {
	a, b := tcp(t, "a"), tcp(t, "b")
	g := start(t, api.Balancer{})
	g.route.Drain = time.Second
	g.apply(a)
	old := g.dial()
	old.expect("one", a)
	begun := time.Now()
	g.apply(b)
	g.dial().expect("two", b)
	old.expect("three", a)
	draining := map[api.ProcessID]int{}
	if g.set.Draining(draining); draining["a"] != 1 || len(draining) != 1 {
		t.Errorf("draining %v", draining)
	}
	old.ends()
	if took := time.Since(begun); took < time.Second || took > deadline/2 {
		t.Errorf("the connection was closed after %s", took)
	}
	await.Eventually(t, "end of the drain", func() (string, bool) {
		clear(draining)
		g.set.Draining(draining)
		return fmt.Sprint(draining), len(draining) == 0
	})
}

// TestIdle: a connection is closed when both sides are silent for the limit. One that sends in one direction only is
// not.
func TestIdle(t *testing.T) {
	need.Time(t)
	t.Parallel()
	a := tcp(t, "a")
	g := start(t, api.Balancer{Idle: time.Second})
	g.apply(a)
	busy, quiet := g.dial(), g.dial()
	busy.expect("one", a)
	begun := time.Now()
	quiet.expect("one", a)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for time.Since(begun) < 3*time.Second {
			fmt.Fprint(busy, ".")              // no line, so no answer
			time.Sleep(100 * time.Millisecond) // a pace that keeps the connection busy
		}
	}()
	quiet.ends()
	if took := time.Since(begun); took < 900*time.Millisecond || took > deadline/2 {
		t.Errorf("the silent connection was closed after %s", took)
	}
	<-stopped
	if answer, err := busy.ask(""); err != nil {
		t.Errorf("the busy connection: %q, %v", answer, err)
	}
}

// TestHandover: another Set takes the ports over under load. No connection is refused, and open ones go on.
func TestHandover(t *testing.T) {
	a := tcp(t, "a")
	g := start(t, api.Balancer{})
	g.apply(a)
	old := g.dial()
	old.expect("before", a)
	stopped, clients := make(chan struct{}), sync.WaitGroup{}
	for range 4 {
		clients.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stopped:
					return
				default:
				}
				c, err := net.Dial("tcp", g.addr())
				if err != nil {
					t.Errorf("connection %d: %v", n, err)
					return
				}
				fmt.Fprintln(c, "x")
				if answer, err := bufio.NewReader(c).ReadString('\n'); answer != "a x\n" {
					t.Errorf("connection %d: %q, %v", n, answer, err)
				}
				c.Close()
			}
		})
	}
	next := &rig{t: t, set: New(g.set.cfg), route: g.route}
	next.set.TakeOver(controlSocket(t, g.set))
	if len(next.set.inherited) != 1 {
		t.Fatalf("%d ports were taken over", len(next.set.inherited))
	}
	next.set.Apply(next.table(a)) // as a router does: Run closes the ports that the table does not have
	next.run()
	next.apply(a)
	time.Sleep(100 * time.Millisecond) // both serve
	g.set.Release()
	time.Sleep(300 * time.Millisecond) // clients connect to both
	close(stopped)
	clients.Wait()
	old.expect("after", a)
	next.dial().expect("new", a)
}

// TestProxyProtocol: the client's address passes through, and only trusted networks can tell one.
func TestProxyProtocol(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	copies := &backend{name: "a", port: l.Addr().(*net.TCPAddr).Port}
	trusted := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	g := start(t, api.Balancer{Proxy: api.ProxyBoth, Whitelist: []string{"192.0.2.0/24"}}, func(c *Config) { c.Proxies = trusted })
	g.apply(copies)
	c := g.dial()
	fmt.Fprint(c, "PROXY TCP4 192.0.2.7 198.51.100.1 5000 25\r\nhello\n")
	in, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	_ = in.SetDeadline(time.Now().Add(deadline))
	read := bufio.NewReader(in)
	h, err := proxyproto.Read(read)
	if err != nil || h.SourceAddr.String() != "192.0.2.7:5000" || h.DestinationAddr.String() != "198.51.100.1:25" {
		t.Errorf("the copy gets the header %+v, %v", h, err)
	}
	if line, err := read.ReadString('\n'); line != "hello\n" {
		t.Errorf("after the header: %q, %v", line, err)
	}
	for _, head := range []string{"PROXY TCP4 192.0.3.7 198.51.100.1 5000 25\r\n", "hello\n", "PROXY TCP4 nobody\r\n"} {
		c := g.dial()
		fmt.Fprint(c, head)
		if _, err := c.read.ReadByte(); err == nil || isTimeout(err) {
			t.Errorf("%q is not refused: %v", head, err)
		}
	}
	g = start(t, api.Balancer{Proxy: api.ProxyBoth})
	g.apply(copies)
	if !g.refuses("PROXY TCP4 192.0.2.7 198.51.100.1 5000 25\r") {
		t.Error("a client that is not trusted names its own address")
	}
}

func isTimeout(err error) bool {
	n, ok := err.(net.Error)
	return ok && n.Timeout()
}

// TestTLS: the router terminates TLS, with the certificate for the name.
func TestTLS(t *testing.T) {
	own := httptest.NewTLSServer(nil)
	defer own.Close()
	names := make(chan string, 9)
	a := tcp(t, "a")
	g := start(t, api.Balancer{TLS: true}, func(c *Config) {
		c.Certificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			names <- hello.ServerName
			return &own.TLS.Certificates[0], nil
		}
	})
	g.apply(a)
	raw := g.dial()
	roots := own.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	secure := tls.Client(raw.Conn, &tls.Config{ServerName: "example.com", RootCAs: roots})
	c := &client{Conn: secure, t: t, read: bufio.NewReader(secure)}
	c.expect("secret", a)
	if name := <-names; name != "example.com" {
		t.Errorf("the certificate is for %q", name)
	}
	secure.CloseWrite()
	if rest, err := io.ReadAll(c.read); string(rest) != "a bye\n" {
		t.Errorf("after the client's end: %q, %v", rest, err)
	}
	if _, err := g.dial().ask("plain text"); err == nil || isTimeout(err) {
		t.Errorf("a client without TLS: %v", err)
	}
}

// FuzzProxyHeader: whatever a trusted balancer sends, the copy gets exactly what follows a valid header, or nothing.
func FuzzProxyHeader(f *testing.F) {
	f.Add([]byte("PROXY TCP4 192.0.2.7 198.51.100.1 5000 25\r\nhello"))
	f.Add([]byte("PROXY UNKNOWN\r\nhello"))
	f.Add(append([]byte("\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"), "hello"...))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.Fatal(err)
	}
	defer l.Close()
	set := New(Config{
		Beside: "127.0.0.1:0", Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Changed: func() {}, Logger: slog.New(slog.DiscardHandler),
	})
	set.Apply(api.RouteTable{Routes: []api.Route{{
		Balancers: []api.RouteBalancer{{Balancer: api.Balancer{Port: 1, Protocol: api.TCP, Target: l.Addr().(*net.TCPAddr).Port, Proxy: api.ProxyReceive}}},
		Targets:   []api.Target{{Process: "a", Addr: "127.0.0.1:0"}},
	}}})
	front, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.Fatal(err)
	}
	defer front.Close()
	f.Fuzz(func(t *testing.T, sent []byte) {
		c, err := net.Dial("tcp", front.Addr().String())
		if err != nil {
			return // the fuzzer has used up the ports
		}
		defer c.Close()
		in, err := front.Accept()
		if err != nil {
			t.Fatal(err)
		}
		_, _ = c.Write(sent) // it may be refused before the end
		_ = c.(*net.TCPConn).CloseWrite()
		served := make(chan struct{})
		go func() {
			defer close(served)
			set.ports[portID{api.TCP, 1}].serve(in.(*net.TCPConn))
		}()
		rest := bufio.NewReader(bytes.NewReader(sent))
		if _, err := proxyproto.Read(rest); err == nil {
			to, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			want, _ := io.ReadAll(rest)
			if got, err := io.ReadAll(to); err != nil || !bytes.Equal(got, want) {
				t.Errorf("after %q the copy gets %q, %v; want %q", sent, got, err, want)
			}
			to.Close()
		}
		select {
		case <-served:
		case <-time.After(deadline):
			t.Fatalf("%q is not finished", sent)
		}
	})
}
