package router

import (
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
)

// sending sets headers of a request, as pairs of a name and a value.
func sending(pairs ...string) func(*http.Request) {
	return func(r *http.Request) {
		for i := 0; i < len(pairs); i += 2 {
			r.Header[pairs[i]] = append(r.Header[pairs[i]], pairs[i+1])
		}
	}
}

func expectHead(t *testing.T, resp *http.Response, status int, pairs ...string) {
	t.Helper()
	if resp.StatusCode != status {
		t.Errorf("status %d, want %d", resp.StatusCode, status)
	}
	for i := 0; i < len(pairs); i += 2 {
		if got := strings.Join(resp.Header[pairs[i]], "|"); got != pairs[i+1] {
			t.Errorf("%s: %q, want %q", pairs[i], got, pairs[i+1])
		}
	}
}

func TestResponseHeaders(t *testing.T) {
	g := newRig(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} })
	rt := routeTo(backend(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Server", "app/1.0")
		w.Header().Set("X-Frame-Options", "SAMEORIGIN")
	}))
	rt.HTTP = &api.HTTP{HSTS: "max-age=60", Headers: []api.Header{{Name: "X-Frame-Options", Value: "DENY"}, {Name: "Server"}}}
	g.apply(rt)
	resp, _ := g.get("/")
	expectHead(t, resp, 200, "X-Frame-Options", "DENY", "Server", "", "Strict-Transport-Security", "")
	rt.Targets = nil
	g.apply(rt)
	resp, _ = g.do("GET", "/", nil, sending("X-Forwarded-Proto", "https"))
	expectHead(t, resp, 503, "X-Frame-Options", "DENY", "Strict-Transport-Security", "max-age=60")
}

// TestCORS: the router answers preflights, which have no login. Nothing else passes the login that way.
// TestNamesKeepTheirSpelling, on both HTTP servers: the first requests of a connection, and the later ones.
func TestNamesKeepTheirSpelling(t *testing.T) {
	g := newRig(t)
	rt := routeTo(backend(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["x-amz-meta-owner"], w.Header()["ETag"] = []string{"ann", "bob"}, []string{"1"}
		w.Header()["x-frame-options"] = []string{"SAMEORIGIN"}
	}))
	request := "GET / HTTP/1.1\r\nHost: " + rt.Hosts[0] + "\r\n"
	for frames, options := range map[string]*api.HTTP{
		"SAMEORIGIN": nil, "DENY": {Headers: []api.Header{{Name: "X-Frame-Options", Value: "DENY"}}},
	} {
		rt.HTTP = options
		g.apply(rt)
		got := g.raw(strings.Repeat(request+"\r\n", 4) + request + "Connection: close\r\n\r\n")
		for _, line := range []string{"x-amz-meta-owner: ann", "x-amz-meta-owner: bob", "ETag: 1", "x-frame-options: " + frames} {
			if strings.Count(got, line+"\r\n") != 5 || strings.Count(strings.ToLower(got), "x-frame-options") != 5 {
				t.Errorf("five answers must have %q:\n%s", line, got)
			}
		}
	}
}

func TestCORS(t *testing.T) {
	const allow = "Access-Control-Allow-Origin"
	var reached atomic.Int32
	g, rt := newRig(t), routeTo(backend(t, func(w http.ResponseWriter, _ *http.Request) {
		reached.Add(1)
		w.Header().Set(allow, "*")
	}))
	rt.HTTP = &api.HTTP{Logins: annasLogin(t), CORS: &api.CORS{
		Origins: []string{"https://a.test", "https://*.b.test"}, Expose: []string{"X-Total"}, Credentials: true, MaxAge: time.Minute,
	}}
	g.apply(rt)
	preflight := func(origin string) *http.Response {
		resp, _ := g.do("OPTIONS", "/", nil, sending("Origin", origin, "Access-Control-Request-Method", "PUT",
			"Access-Control-Request-Headers", "authorization"))
		return resp
	}
	for _, origin := range []string{"https://a.test", "https://x.b.test"} {
		expectHead(t, preflight(origin), 204, allow, origin, "Access-Control-Allow-Methods", "PUT",
			"Access-Control-Allow-Headers", "authorization", "Access-Control-Allow-Credentials", "true", "Access-Control-Max-Age", "60")
	}
	for _, origin := range []string{
		"http://a.test", "https://a.test.evil.test", "https://a.test:8443", "https://b.test", "https://xb.test", "null", "",
	} {
		expectHead(t, preflight(origin), 403, allow, "")
	}
	resp, _ := g.do("OPTIONS", "/", nil, sending("Origin", "https://a.test"))
	expectHead(t, resp, 401, allow, "https://a.test") // so that the page can see the status
	if reached.Load() != 0 {
		t.Fatal("a request without a login reached the app")
	}
	anna := func(r *http.Request) { r.SetBasicAuth("anna", "secret") }
	resp, _ = g.do("GET", "/", nil, anna, sending("Origin", "https://a.test"))
	expectHead(t, resp, 200, allow, "https://a.test", "Vary", "Origin", "Access-Control-Expose-Headers", "X-Total")
	resp, _ = g.do("GET", "/", nil, anna, sending("Origin", "https://evil.test"))
	expectHead(t, resp, 200, allow, "", "Vary", "Origin")
}
