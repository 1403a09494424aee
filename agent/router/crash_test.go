package router

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"slipway/api"
)

// fragileCopies starts three copies that speak HTTP/1.1 and HTTP/2. A request with the header X-Crash ends its copy.
func fragileCopies(t *testing.T) (addrs []string, crashes *atomic.Int64) {
	crashes = new(atomic.Int64)
	for range 3 {
		s := httptest.NewUnstartedServer(nil)
		s.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Crash") != "" {
				crashes.Add(1)
				s.Config.Close()
			}
		})
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetHTTP1(true)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
		t.Cleanup(s.Close)
		addrs = append(addrs, s.Listener.Addr().String())
	}
	return addrs, crashes
}

func TestOneRequestCrashesOneCopy(t *testing.T) {
	t.Parallel()
	for name, routeFor := range map[string]func(*testing.T, []string) api.Route{
		"http": func(_ *testing.T, addrs []string) api.Route { return routeTo(addrs...) },
		"sticky": func(_ *testing.T, addrs []string) api.Route {
			rt := routeTo(addrs...)
			rt.Sticky = true
			return rt
		},
		"grpc": func(_ *testing.T, addrs []string) api.Route {
			rt := routeTo(addrs...)
			rt.Scheme = api.SchemeGRPC
			return rt
		},
		"forward auth": func(t *testing.T, addrs []string) api.Route {
			rt, _ := guarded(t, addrs...)
			return rt
		},
	} {
		for _, method := range []string{"GET", "DELETE", "POST"} {
			for _, earlier := range []int{0, 30} { // requests, which leave idle connections to the copies
				for _, standard := range []bool{false, true} {
					t.Run(fmt.Sprintf("%s/%s/earlier=%d/standard=%t", name, method, earlier, standard), func(t *testing.T) {
						addrs, crashes := fragileCopies(t)
						g := newRig(t, func(c *Config) { c.StandardHTTP = standard })
						g.apply(routeFor(t, addrs))
						for range earlier {
							g.get("/")
						}
						status := g.keptAlive(method, "X-Crash: 1\r\n")
						if n := crashes.Load(); n != 1 || status != 502 && status != 503 {
							t.Errorf("status %d, and %d copies crashed", status, n)
						}
						if resp, _ := g.get("/"); resp.StatusCode != 200 {
							t.Errorf("the next request got %s", resp.Status)
						}
					})
				}
			}
		}
	}
}

// keptAlive sends a request that the router's own server accepts, and returns the status.
func (g *rig) keptAlive(method, headers string) int {
	g.t.Helper()
	c, err := net.Dial("tcp", g.router.HTTPAddr())
	if err != nil {
		g.t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "%s / HTTP/1.1\r\nHost: app.test\r\n%s\r\n", method, headers)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		g.t.Fatal(err)
	}
	return resp.StatusCode
}

// The copy keeps running, but closes the connection on which the request arrives.
func TestOnlyAReusedConnectionGetsARetry(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reused        bool
		before        string // what the copy sends before it closes
		drops         int64  // how often it does so
		status, sends int
	}{
		"new connection":    {drops: 1, status: 502, sends: 1},
		"reused connection": {reused: true, drops: 1, status: 200, sends: 2},
		"closes every time": {reused: true, drops: 9, status: 502, sends: 2},
		"has answered":      {reused: true, before: "HTTP/1.1 100 Continue\r\n\r\n", drops: 1, status: 502, sends: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var sends atomic.Int64
			g := newRig(t)
			g.apply(routeTo(rawBackend(t, func(conn net.Conn, br *bufio.Reader) {
				for {
					r, err := http.ReadRequest(br)
					if err != nil {
						return
					}
					if r.URL.Path == "/drop" && sends.Add(1) <= c.drops {
						io.WriteString(conn, c.before)
						return
					}
					io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
				}
			})))
			if c.reused {
				g.get("/")
				g.awaitIdle(t)
			}
			if resp, _ := g.get("/drop"); resp.StatusCode != c.status || sends.Load() != int64(c.sends) {
				t.Errorf("%s after %d sends, want %d after %d", resp.Status, sends.Load(), c.status, c.sends)
			}
		})
	}
}

// awaitIdle waits until all requests have returned their connections.
func (g *rig) awaitIdle(t *testing.T) {
	t.Helper()
	for _, tg := range g.router.table.Load().Targets {
		eventually(t, "an idle copy", func() (bool, string) { return tg.InFlight() == 0, "it has a request" })
	}
}

// A deployment stops a copy while a request, such as a long poll, still waits for it.
func TestARequestOutlastsTheReplacementOfItsCopy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		method string
		auth   bool
		want   int
	}{
		"GET":          {method: "GET", want: 200},
		"POST":         {method: "POST", want: 502},
		"forward auth": {method: "POST", auth: true, want: 200},
	} {
		t.Run(name, func(t *testing.T) {
			g := newRig(t)
			routeFor := func(addr string) api.Route {
				if !c.auth {
					return routeTo(addr)
				}
				rt, _ := guarded(t, addr)
				return rt
			}
			next := routeFor(statusBackend(t, 200))
			g.apply(routeFor(rawBackend(t, func(_ net.Conn, br *bufio.Reader) {
				http.ReadRequest(br)
				if err := g.router.Apply(api.RouteTable{Version: 2, Routes: []api.Route{next}}); err != nil {
					t.Error(err)
				}
			})))
			if resp, _ := g.do(c.method, "/", nil); resp.StatusCode != c.want {
				t.Errorf("%s, want %d", resp.Status, c.want)
			}
		})
	}
}
