package router

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"slipway/e2e/need"
)

// echo is a process that answers every WebSocket message.
func echo(t *testing.T) string {
	return backend(t, func(w http.ResponseWriter, r *http.Request) {
		c, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer c.CloseNow()
		for {
			kind, b, err := c.Read(r.Context())
			if err != nil {
				return
			}
			if err := c.Write(r.Context(), kind, append([]byte("echo "), b...)); err != nil {
				return
			}
		}
	})
}

func (g *rig) socket() *websocket.Conn {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), deadline)
	defer cancel()
	c, _, err := websocket.Dial(ctx, "ws://"+g.router.HTTPAddr()+"/ws", &websocket.DialOptions{Host: "app.test"})
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { c.CloseNow() })
	return c
}

func expectEcho(t *testing.T, c *websocket.Conn, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	if err := c.Write(ctx, websocket.MessageText, []byte(text)); err != nil {
		t.Fatal(err)
	}
	if _, b, err := c.Read(ctx); err != nil || string(b) != "echo "+text {
		t.Fatalf("said %q, got %q, %v", text, b, err)
	}
}

// TestWebSocketDrain keeps WebSockets open while the table changes. They work and are counted until the drain limit.
// Then they are closed with status 1001 (going away).
func TestWebSocketDrain(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	old := routeTo(echo(t))
	old.Drain = 2 * time.Second
	g.apply(old)
	const n = 10
	var socks []*websocket.Conn
	for range n {
		c := g.socket()
		expectEcho(t, c, "hello")
		socks = append(socks, c)
	}
	start := time.Now()
	st := g.apply(routeTo(echo(t)))
	if len(st.Draining) != 1 || st.Draining[0].InFlight != n {
		t.Fatalf("draining %+v, want %d", st.Draining, n)
	}
	for i := 0; i < 20 && time.Since(start) < old.Drain/2; i++ { // on a busy machine, there are fewer messages, but none after the limit
		for _, c := range socks {
			expectEcho(t, c, fmt.Sprint(i))
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	for _, c := range socks {
		_, _, err := c.Read(ctx)
		var closed websocket.CloseError
		if !errors.As(err, &closed) || closed.Code != websocket.StatusGoingAway {
			t.Errorf("socket ended with %v, want status 1001", err)
		}
	}
	if took := time.Since(start); took < old.Drain {
		t.Errorf("sockets were closed after %v, before their limit", took)
	}
	if st, _ := g.client.Status(t.Context()); len(st.Draining) != 0 {
		t.Errorf("still draining: %+v", st.Draining)
	}
	expectEcho(t, g.socket(), "the new one")
}

// TestWebSocketOverTLS: a WebSocket over TLS works, and is closed with status 1001 (going away) at its drain limit.
func TestWebSocketOverTLS(t *testing.T) {
	t.Parallel()
	g := newTLSRig(t)
	rt := routeTo(echo(t))
	rt.Drain, rt.Redirect = 100*time.Millisecond, true
	g.apply(rt)
	client := g.secure("app.test", "http/1.1")
	client.Timeout = 0 // a WebSocket may last for any time
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	c, _, err := websocket.Dial(ctx, "wss://app.test/ws", &websocket.DialOptions{HTTPClient: client})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseNow()
	for i := range 10 {
		expectEcho(t, c, fmt.Sprint(i))
	}
	g.apply(routeTo())
	if _, _, err := c.Read(ctx); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the socket ended with %v, want status 1001", err)
	}
}

// TestWebSocketReleased: a target has drained when the client has closed its WebSocket.
func TestWebSocketReleased(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	g.apply(routeTo(echo(t)))
	c := g.socket()
	expectEcho(t, c, "hello")
	if st := g.apply(routeTo()); len(st.Draining) != 1 {
		t.Fatalf("draining %+v", st.Draining)
	}
	c.Close(websocket.StatusNormalClosure, "")
	eventually(t, "drained", func() (bool, string) {
		st, err := g.client.Status(t.Context())
		return err == nil && len(st.Draining) == 0, fmt.Sprintf("%+v %v", st, err)
	})
}

// TestSilentWebSocket: a WebSocket without messages is closed after its own limit, and the log says why. The timeout
// for responses does not apply.
func TestSilentWebSocket(t *testing.T) {
	need.Time(t)
	t.Parallel()
	var log bytes.Buffer
	g := newRig(t, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	rt := routeTo(echo(t))
	rt.Timeout, rt.WebSocketTimeout = time.Second, 3*time.Second
	g.apply(rt)
	c := g.socket()
	for range 10 {
		expectEcho(t, c, "busy")
	}
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	began := time.Now()
	if _, _, err := c.Read(ctx); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the socket ended with %v, want status 1001", err)
	}
	if took := time.Since(began); took < 2*rt.Timeout {
		t.Errorf("the socket ended after %s", took)
	}
	if err := g.stop(); err != nil { // nobody writes to the log any more
		t.Error(err)
	}
	if !strings.Contains(log.String(), "app=app service=web status=101") || !strings.Contains(log.String(), "websocketTimeout") {
		t.Errorf("the log says\n%s", &log)
	}
}

// TestWebSocketThatOnlyListens: a client that sends nothing for longer than the limit still gets all messages of the
// process.
func TestWebSocketThatOnlyListens(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const words = 12
	g := newRig(t)
	rt := routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		c, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer c.CloseNow()
		for i := range words {
			if err := c.Write(r.Context(), websocket.MessageText, []byte(fmt.Sprint(i))); err != nil {
				return
			}
			time.Sleep(250 * time.Millisecond) // all messages together must take longer than the limit
		}
		c.Close(websocket.StatusNormalClosure, "")
	}))
	rt.Timeout, rt.WebSocketTimeout = time.Second, time.Second
	g.apply(rt)
	c := g.socket()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	for i := range words {
		if _, b, err := c.Read(ctx); err != nil || string(b) != fmt.Sprint(i) {
			t.Fatalf("word %d: %q, %v", i, b, err)
		}
	}
}

// TestWebSocketsMayBeSilentForAnHour: the limit for silence is that of the service. Without one, it is an hour, or the
// timeout for responses if that is longer.
func TestWebSocketsMayBeSilentForAnHour(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	for _, c := range []struct{ timeout, own, want time.Duration }{
		{0, 0, time.Hour},
		{time.Minute, 0, time.Hour},
		{2 * time.Hour, 0, 2 * time.Hour},
		{2 * time.Hour, time.Minute, time.Minute},
	} {
		rt := routeTo()
		rt.Timeout, rt.WebSocketTimeout = c.timeout, c.own
		g.apply(rt)
		if got := g.router.table.Load().Find("app.test").IdleTimeout; got != c.want {
			t.Errorf("timeout %s, websocketTimeout %s: silent for %s, want %s", c.timeout, c.own, got, c.want)
		}
	}
}

// TestUpgradeRefused: if a process refuses an upgrade, the client gets its normal answer.
func TestUpgradeRefused(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	g.apply(routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, r.Header.Get("Upgrade"))
	})))
	resp, body := g.do("GET", "/", nil, func(r *http.Request) {
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", "websocket")
	})
	if resp.StatusCode != 403 || body != "websocket" {
		t.Errorf("%s %q", resp.Status, body)
	}
}

// upgradeToAnything is a process that accepts every upgrade, and then repeats one line. It answers other requests with
// status 200.
func upgradeToAnything(c net.Conn, br *bufio.Reader) {
	defer c.Close()
	r, err := http.ReadRequest(br)
	if err != nil {
		return
	}
	io.Copy(io.Discard, r.Body)
	protocol := r.Header.Get("Upgrade")
	switch {
	case protocol == "":
		io.WriteString(c, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	case r.Method == http.MethodPost && r.Header.Get("Content-Length") == "":
		io.WriteString(c, "HTTP/1.1 411 Length Required\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	default:
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", protocol)
		line, _ := br.ReadString('\n')
		io.WriteString(c, r.Method+" "+line)
	}
}

func TestWhichUpgradesReachTheProcess(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	g.apply(routeTo(rawBackend(t, upgradeToAnything)))
	head := func(method, protocol string) string {
		return method + " / HTTP/1.1\r\nHost: app.test\r\nConnection: Upgrade, close\r\nUpgrade: " + protocol + "\r\n"
	}
	for _, method := range []string{"GET", "POST", "PUT", "OPTIONS", "DELETE"} {
		for _, protocol := range []string{"websocket", "tailscale-control-protocol", "SPDY/3.1"} {
			for _, length := range []string{"", "Content-Length: 0\r\n"} {
				reply := g.raw(head(method, protocol) + length + "\r\nhello\n")
				if !strings.HasPrefix(reply, "HTTP/1.1 101") || !strings.Contains(reply, "Upgrade: "+protocol+"\r\n") ||
					!strings.HasSuffix(reply, "\r\n\r\n"+method+" hello\n") {
					t.Errorf("%s to %s with %q: %q", method, protocol, length, reply)
				}
			}
		}
	}
	plain := []string{
		head("POST", "own") + "Content-Length: 2\r\n\r\nhi",
		head("POST", "own") + "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	}
	for _, protocol := range []string{
		"h2c", "H2C", "h2c/1", "H2c/2.0", "h2", "HTTP/2.0", "TLS/1.2", "websocket, h2c", "h2c,websocket", "own/1,H2C",
		"own/1 h2c", "websocket\r\nUpgrade: h2c", "own/", "/1", "own/1/2",
	} {
		plain = append(plain, head("GET", protocol)+"\r\n", head("POST", protocol)+"\r\n")
	}
	for _, request := range plain {
		if reply := g.raw(request); !strings.HasPrefix(reply, "HTTP/1.1 200") {
			t.Errorf("%q did not arrive as a plain request: %q", request, reply)
		}
	}
}

// TestShutdown: a router that stops lets open requests end, and closes WebSockets with status 1001 (going away).
func TestShutdown(t *testing.T) {
	t.Parallel()
	g := newRig(t, func(c *Config) { c.ShutdownLimit = 300 * time.Millisecond })
	g.apply(routeTo(echo(t)))
	c := g.socket()
	expectEcho(t, c, "hello")
	ended := make(chan error, 1)
	go func() { ended <- g.stop() }()
	_, _, err := c.Read(t.Context())
	if websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("socket ended with %v, want status 1001", err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestWebSocketsDoNotDelayASuccessor: while requests wait for the next copy, the sockets of the last one are closed long
// before its drain limit, so that it can stop.
func TestWebSocketsDoNotDelayASuccessor(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	old, none := routeTo(echo(t)), routeTo()
	old.Drain, none.Wakes = time.Hour, true
	g.apply(old)
	c := g.socket()
	expectEcho(t, c, "hello")
	g.apply(none)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	if _, _, err := c.Read(ctx); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the socket ended with %v, want status 1001", err)
	}
	eventually(t, "the copy has drained", func() (bool, string) {
		st, err := g.client.Status(t.Context())
		return err == nil && len(st.Draining) == 0, fmt.Sprint(st.Draining, err)
	})
}
