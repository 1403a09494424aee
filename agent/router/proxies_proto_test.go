package router

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/e2e/need"
)

func proxiesSetProto(c *Config) { c.ProxiesSetProto = true }

// TestProtocolAfterProxyHeader: a balancer that sends the PROXY protocol may pass on the client's own headers. So
// X-Forwarded-Proto counts only if the operator says that it sets them, and never from others.
func TestProtocolAfterProxyHeader(t *testing.T) {
	t.Parallel()
	const greeting = "PROXY TCP4 203.0.113.7 10.0.0.1 4711 443\r\n"
	for _, c := range []struct {
		trusted, greeting, proto string
		sets                     bool
		status                   int
	}{
		{"127.0.0.1", greeting, "https", true, 200},
		{"127.0.0.1", greeting, "https, http", true, 308},
		{"127.0.0.1", greeting, "", true, 308},
		{"127.0.0.1", greeting, "https", false, 308},
		{"10.0.0.1", "", "https", true, 308},
	} {
		g := newTLSRig(t, trustProxies(c.trusted), func(cfg *Config) { cfg.ProxiesSetProto = c.sets })
		rt := routeTo(backend(t, mirror))
		rt.Redirect, rt.Whitelist = true, []string{"203.0.113.7/32"}
		g.apply(rt)
		conn, err := net.Dial("tcp", g.router.HTTPAddr())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(deadline))
		io.WriteString(conn, c.greeting)
		in := bufio.NewReader(conn)
		for i := range 3 { // both servers of the router answer
			fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: app.test\r\nX-Forwarded-For: 198.51.100.1\r\nX-Forwarded-Proto: %s\r\n\r\n", c.proto)
			resp, err := http.ReadResponse(in, nil)
			if err != nil || resp.StatusCode != c.status {
				t.Fatalf("%+v, request %d: %v %v", c, i, resp, err)
			}
			io.Copy(io.Discard, resp.Body)
		}
	}
}

// TestHAProxyEndsTLS: HAProxy ends TLS and sends the PROXY protocol. It says so in a header or in that protocol.
func TestHAProxyEndsTLS(t *testing.T) {
	need.Time(t)
	t.Parallel()
	program := need.Path(t, "haproxy")
	for mode, edit := range map[string]func(*Config){
		"mode http\n  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]\n  default-server send-proxy-v2": proxiesSetProto,
		"mode tcp\n  default-server send-proxy-v2-ssl":                                                                     func(*Config) {},
	} {
		f := newFront(t, edit)
		pair := filepath.Join(f.dir, "pair.pem")
		if err := os.WriteFile(pair, certificate(t, 1, "*.test"), 0o600); err != nil {
			t.Fatal(err)
		}
		f.run("", program, "-db", "-f", f.configure("listen all\n  timeout connect 1m\n  timeout client 1m\n  timeout server 1m\n"+
			"  bind fd@3\n  bind fd@4 ssl crt "+pair+"\n  "+mode+"\n  server node 10.0.0.21:80\n"))
		f.check()
	}
}
