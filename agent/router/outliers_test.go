package router

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

func statusBackend(t *testing.T, status int) string {
	return backend(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
}

// trustLoopback lets a test choose the client's address with X-Forwarded-For.
var trustLoopback = trustProxies("127.0.0.1")

// fromAnyone makes a request come from one of 200 clients.
func fromAnyone(r *http.Request) {
	r.Header.Set("X-Forwarded-For", fmt.Sprintf("192.0.2.%d", 1+rand.IntN(200)))
}

func (g *rig) ejected(addr string) bool {
	return g.router.table.Load().Service(routeTo().Key).Outliers.Ejected(process(addr))
}

// awaitEjection calls visit until a copy is ejected.
func (g *rig) awaitEjection(t *testing.T, addr string, visit func()) {
	t.Helper()
	eventually(t, "the ejection", func() (bool, string) {
		for range 10 {
			visit()
		}
		return g.ejected(addr), "the copy gets requests"
	})
}

func TestABadCopyIsEjected(t *testing.T) {
	t.Parallel()
	g := newRig(t, trustLoopback)
	bad := statusBackend(t, 500)
	route := routeTo(bad, statusBackend(t, 200), statusBackend(t, 200), statusBackend(t, 404))
	failures := func() (n int) {
		for range 60 {
			if resp, _ := g.get("/"); resp.StatusCode == 500 {
				n++
			}
		}
		return n
	}
	g.apply(route)
	g.awaitEjection(t, bad, func() { g.do("GET", "/", nil, fromAnyone) })
	g.apply(route)
	if n := failures(); n > 1 {
		t.Errorf("%d requests failed after the ejection and a new table", n)
	}
	g.apply(routeTo(bad, refusing(t)))
	if resp, _ := g.get("/"); resp.StatusCode != 500 {
		t.Errorf("the ejected copy is the only one that answers, but the client got %s", resp.Status)
	}
	route.Canary = &api.RouteCanary{Share: 100, New: []api.ProcessID{process(bad), route.Targets[1].Process}}
	g.apply(route)
	if n := failures(); n < 10 || g.ejected(bad) {
		t.Errorf("a canary's bad copy is hidden: %d requests failed", n)
	}
}

func TestASessionMovesWhenItFailsOnAnEjectedCopy(t *testing.T) {
	t.Parallel()
	g := newRig(t, trustLoopback)
	bad := statusBackend(t, 500)
	route := routeTo(bad, statusBackend(t, 200))
	route.Sticky = true
	g.apply(route)
	cookies := map[int]*http.Cookie{}
	eventually(t, "a session on each copy", func() (bool, string) {
		resp, _ := g.get("/")
		cookies[resp.StatusCode] = resp.Cookies()[0]
		return len(cookies) == 2, fmt.Sprint(cookies)
	})
	visit := func(c *http.Cookie) *http.Response {
		resp, _ := g.do("GET", "/", nil, func(r *http.Request) { r.AddCookie(c) })
		return resp
	}
	for range 30 {
		for status, c := range cookies {
			if visit(c).StatusCode != status {
				t.Fatal("the errors of one client have moved its session")
			}
		}
		time.Sleep(40 * time.Millisecond) // a copy is judged after a second
	}
	g.awaitEjection(t, bad, func() { g.do("GET", "/", nil, fromAnyone) })
	if resp := visit(cookies[500]); resp.StatusCode != 500 || len(resp.Cookies()) > 0 {
		t.Errorf("the failures of other clients have moved a session: %s", resp.Status)
	}
	var resp *http.Response
	eventually(t, "the move", func() (bool, string) { // the router records a failure after it has responded
		resp = visit(cookies[500])
		return resp.StatusCode != 500, resp.Status
	})
	if set := resp.Cookies(); resp.StatusCode != 200 || len(set) != 1 || set[0].Value != cookies[200].Value {
		t.Errorf("a session of the ejected copy got %s and the cookies %v", resp.Status, set)
	}
}

// Even if a copy fails all of its requests, one client is not enough, whichever addresses of its /64 it uses.
func TestOneClientGetsNoCopyEjected(t *testing.T) {
	t.Parallel()
	g := newRig(t, trustLoopback)
	bad := statusBackend(t, 500)
	g.apply(routeTo(bad, statusBackend(t, 200)))
	for i := range 150 {
		g.do("GET", "/", nil, sending("X-Forwarded-For", fmt.Sprintf("2001:db8::%x", i)))
		time.Sleep(10 * time.Millisecond) // a copy is judged after a second
	}
	if g.ejected(bad) {
		t.Error("the copy is ejected")
	}
}

func TestACopyThatFailsCallsIsEjected(t *testing.T) {
	t.Parallel()
	answering := func(code string) string {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/grpc")
			w.Header().Set("Grpc-Status", code)
		}))
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	g := newRig(t, trustLoopback)
	bad := answering(codeUnavailable)
	route := routeTo(bad, answering("0"))
	route.Scheme = api.SchemeGRPC
	g.apply(route)
	g.awaitEjection(t, bad, func() { g.do("POST", "/shop.Orders/Get", nil, fromAnyone) })
}

// The clients give up long before the route's timeout.
func TestACopyThatHangsIsEjected(t *testing.T) {
	need.Time(t)
	t.Parallel()
	g := newRig(t, trustLoopback)
	hung := backend(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	route := routeTo(hung, backend(t, func(http.ResponseWriter, *http.Request) {
		time.Sleep(100 * time.Millisecond) // so that it is not always the least busy
	}))
	route.Timeout = time.Hour
	g.apply(route)
	var visitors sync.WaitGroup
	defer visitors.Wait()
	g.awaitEjection(t, hung, func() {
		time.Sleep(10 * time.Millisecond) // the rate of requests
		visitors.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), hungAfter*3/2)
			defer cancel()
			g.succeeds(ctx)
		})
	})
}

// succeeds reports whether a request gets status 200.
func (g *rig) succeeds(ctx context.Context) bool {
	req, _ := http.NewRequestWithContext(ctx, "GET", "http://"+g.router.HTTPAddr(), nil)
	req.Host = "app.test"
	fromAnyone(req)
	resp, err := noRedirect.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
