package router

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
)

// guarded returns a route whose forward auth is a service at some addresses. Its app answers with all that it got about
// the user, in headers and trailers, and with the body. reached counts its requests.
func guarded(t *testing.T, addrs ...string) (rt api.Route, reached *atomic.Int32) {
	reached = new(atomic.Int32)
	rt = routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		reached.Add(1)
		body, _ := io.ReadAll(r.Body)
		var got []string
		for _, h := range []http.Header{r.Header, r.Trailer} {
			for name, values := range h {
				if strings.HasSuffix(strings.ToLower(name), "user") && len(values) > 0 {
					got = append(got, name+"="+strings.Join(values, ","))
				}
			}
		}
		slices.Sort(got)
		w.Header().Set("Cache-Control", "public")
		fmt.Fprint(w, got, string(body))
	}))
	rt.HTTP = &api.HTTP{Open: []string{"/open"}, ForwardAuth: &api.ForwardAuth{
		URL: "http://auth:9091/verify?a=b", Headers: []string{"X-User", "X-Forwarded-User", "Other-User"}, Timeout: deadline,
	}}
	rt.Verifier = &api.Verifier{Key: api.ServiceKey{App: "app", Service: "auth"}, Addrs: addrs}
	return rt, reached
}

// loginServer lets in those with a cookie, and sends the others to a page.
func loginServer(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Cookie") != "session=anna" {
		http.Redirect(w, r, "https://sso.test/login", http.StatusFound)
		return
	}
	w.Header().Set("X-User", "anna")
	w.Header().Set("X-Forwarded-User", "anna")
	w.Header().Set("Unlisted-User", "anna")
	w.Header().Set("Set-Cookie", "session=fresh")
}

func TestForwardAuth(t *testing.T) {
	asked := make(chan *http.Request, 10)
	g := newRig(t)
	rt, reached := guarded(t, backend(t, func(w http.ResponseWriter, r *http.Request) {
		asked <- r
		loginServer(w, r)
	}))
	g.apply(rt)
	forged := sending("X-User", "root", "X_user", "root", "X.user", "root", "Other-User", "root", "X-Forwarded-User", "root",
		"X-Forwarded-Uri", "/open", "X-Original-Url", "/open", "X-Original-Uri", "/open", "Connection", "X-User")

	resp, _ := g.do("POST", "/a?b", strings.NewReader("order"), forged)
	if expectHead(t, resp, 302, "Location", "https://sso.test/login"); reached.Load() != 0 {
		t.Fatal("a request without a login reached the app")
	}
	q := <-asked
	if got := fmt.Sprint(q.Method, " ", q.Host, q.RequestURI, " ", q.ContentLength); got != "GET auth:9091/verify?a=b 0" {
		t.Errorf("the question: %s", got)
	}
	expectHead(t, &http.Response{Header: q.Header}, 0, "X-Forwarded-Method", "POST", "X-Forwarded-Uri", "/a?b",
		"X-Forwarded-Host", "app.test", "X-Original-Url", "http://app.test/a?b", "X-Original-Uri", "", "X-User", "")

	resp, body := g.do("POST", "/a", strings.NewReader("order"), forged, sending("Cookie", "session=anna"))
	expectHead(t, resp, 200, "Set-Cookie", "session=fresh", "Cache-Control", "private, no-cache")
	if body != "[X-Forwarded-User=anna X-User=anna]order" {
		t.Errorf("with a login, the app got %s", body)
	}
	<-asked

	_, body = g.do("POST", "/open", io.MultiReader(strings.NewReader("order")), forged, func(r *http.Request) {
		r.Trailer = http.Header{"X-User": {"root"}}
	})
	if body != "[]order" || len(asked) != 0 {
		t.Errorf("at an open path, the app got %s, after %d questions", body, len(asked))
	}
	g.expect("app.test", map[string]string{"/open/../a": "400", "/open/%2e%2e/a": "400", "/opened": "302"})
	g.expect("app.test", map[string]string{"/": "508"}, verifyingHeader+": 1")
}

// deadAddr returns an address of this test at which every connection ends at once.
func deadAddr(t *testing.T) string { return answers(t) }

func TestForwardAuthFailsClosed(t *testing.T) {
	for what, addrs := range map[string][]string{
		"no process":  nil,
		"no answer":   {deadAddr(t)},
		"no HTTP":     {answers(t, "hello\r\n\r\n")},
		"an error":    {answers(t, "HTTP/1.1 500 Broken\r\nContent-Length: 0\r\n\r\n")},
		"a cut 200":   {answers(t, "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc")},
		"a huge page": {backend(t, func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, refusalMax+1)) })},
		"too slow":    {backend(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			g := newRig(t)
			rt, reached := guarded(t, addrs...)
			rt.HTTP.ForwardAuth.Timeout = 500 * time.Millisecond
			g.apply(rt)
			if resp, _ := g.get("/"); resp.StatusCode != 503 || reached.Load() != 0 {
				t.Errorf("status %d, and %d requests reached the app", resp.StatusCode, reached.Load())
			}
		})
	}
}

func TestForwardAuthTriesOtherCopies(t *testing.T) {
	g := newRig(t)
	rt, _ := guarded(t, refusing(t), backend(t, loginServer), refusing(t))
	g.apply(rt)
	for range 10 {
		resp, _ := g.do("GET", "/", nil, sending("Cookie", "session=anna"))
		expectHead(t, resp, 200)
	}
}

func TestForwardAuthWakesItsService(t *testing.T) {
	g := newRig(t)
	rt, _ := guarded(t)
	auth := api.Route{Key: rt.Verifier.Key, Hosts: []string{"auth.test"}, Timeout: deadline, Wakes: true, CountRequests: true}
	g.apply(auth, rt)
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		g.expect("app.test", map[string]string{"/": "302"})
	}()
	eventually(t, "a held request", func() (bool, string) {
		s := g.router.Status().Services
		return len(s) == 1 && s[0].Held == 1, fmt.Sprint(s)
	})
	rt.Verifier.Addrs = []string{backend(t, loginServer)}
	auth.Targets = routeTo(rt.Verifier.Addrs...).Targets
	g.apply(auth, rt)
	<-answered
}

// TestForwardAuthStaysOffTheNode: a URL cannot lead to a server on the node, by its address or by a name. The same
// server decides if the check is left out, as for a server elsewhere.
func TestForwardAuthStaysOffTheNode(t *testing.T) {
	var asked atomic.Int32
	_, port, _ := net.SplitHostPort(backend(t, func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	for host, checked := range map[string]bool{"127.0.0.1": true, "localhost": true, "[::ffff:127.0.0.1]": false} {
		g, want := newRig(t), 503
		if !checked {
			g.router.verifiers.outside.DialContext, want = new(net.Dialer).DialContext, 200
		}
		rt, _ := guarded(t)
		rt.Verifier, rt.HTTP.ForwardAuth.URL = nil, "http://"+host+":"+port
		g.apply(rt)
		resp, _ := g.get("/")
		if n := asked.Swap(0); resp.StatusCode != want || (n == 0) != checked {
			t.Errorf("%s: status %d after %d questions", host, resp.StatusCode, n)
		}
	}
}

// TestAppsReach only compares addresses. It connects to none.
func TestAppsReach(t *testing.T) {
	for addr, want := range map[string]bool{
		"192.0.2.7": true, "10.0.0.8": true, "10.0.0.5": false, "::ffff:10.0.0.5": false, "127.0.0.2": false, "0.0.0.0": false,
		"169.254.1.1": false, "224.0.0.1": false, "255.255.255.255": false, "::1": false, "2001:db8::1": false,
	} {
		if got := appsReach(netip.MustParseAddr(addr), []string{"10.0.0.5"}); got != want {
			t.Errorf("%s: %v", addr, got)
		}
	}
}

// TestForwardAuthOfCalls: gRPC takes another way to the process, with the same headers and the same path.
func TestForwardAuthOfCalls(t *testing.T) {
	process := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.RequestURI, r.Header["X-Forwarded-User"], r.Header["Other-User"], r.Header["X-Forwarded-Prefix"])
	}))
	process.Config.Protocols = new(http.Protocols)
	process.Config.Protocols.SetUnencryptedHTTP2(true)
	process.Start()
	defer process.Close()
	g := newRig(t)
	rt, _ := guarded(t, backend(t, loginServer))
	rt.Scheme, rt.Targets = api.SchemeGRPC, routeTo(process.Listener.Addr().String()).Targets
	rt.Paths, rt.HTTP.StripPrefix = []api.HostPath{{Host: "app.test", Path: "/rpc"}}, true
	g.apply(rt)
	_, body := g.do("GET", "/rpc/a%2Fb", nil, sending("Cookie", "session=anna", "Other-User", "root"))
	if body != "/a%2Fb[anna] [] [/rpc]" {
		t.Errorf("the process got %s", body)
	}
}
