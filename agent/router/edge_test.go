package router

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestADrainingNodeFailsItsHealthPath: it serves all other requests, and asks their clients to reconnect.
func TestADrainingNodeFailsItsHealthPath(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	all := []api.Route{routeTo(backend(t, mirror))}
	client := &http.Client{Transport: &http.Transport{}, Timeout: deadline}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		table api.RouteTable
		want  string // for the health path at the node and at the app, and for the app: the status, and whether it closes
	}{
		{api.RouteTable{Version: 1, Routes: all}, "200 false 200 false 200 false "},
		{api.RouteTable{Version: 2, Routes: all, Draining: true, Reconnect: true}, "503 true 503 true 200 true "},
		{api.RouteTable{Version: 3, Routes: all, Reconnect: true}, "200 true 200 true 200 true "},
		{api.RouteTable{Version: 4, Routes: all}, "200 false 200 false 200 false "},
	} {
		if _, err := g.client.Apply(t.Context(), c.table); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, to := range [][2]string{{"192.0.2.1", HealthPath}, {"app.test", HealthPath}, {"app.test", "/"}} {
			req, _ := http.NewRequest("GET", "http://"+g.router.HTTPAddr()+to[1], nil)
			req.Host = to[0]
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			got += fmt.Sprint(resp.StatusCode, resp.Close, " ")
		}
		if got != c.want {
			t.Errorf("table %d: %s, want %s", c.table.Version, got, c.want)
		}
	}
}

// overIPv6 returns a router that listens on the loopback of IPv6.
func overIPv6(t *testing.T, edit ...func(*Config)) *rig {
	t.Parallel()
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		need.Missing(t, "IPv6 on loopback: %v", err)
	}
	l.Close()
	return newRig(t, append(edit, func(c *Config) { c.HTTPAddr = "[::1]:0" })...)
}

func forwardedFor(addr string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set("X-Forwarded-For", addr) }
}

func TestWhitelistsAndHeadersOverIPv6(t *testing.T) {
	g := overIPv6(t)
	rt := routeTo(backend(t, mirror))
	for network, want := range map[string]int{"::1/128": 200, "::/0": 200, "2001:db8::/32": 403, "0.0.0.0/0": 403} {
		rt.Whitelist = []string{network}
		g.apply(rt)
		resp, body := g.do("GET", "/", nil, forwardedFor("2001:db8::7"))
		var s seen
		_ = json.Unmarshal([]byte(body), &s) // a refusal is text
		if got := s.Header.Get("X-Forwarded-For"); resp.StatusCode != want || want == 200 && got != "::1" {
			t.Errorf("whitelist %s: %s for %q", network, resp.Status, got)
		}
	}
	if resp, _ := g.do("GET", HealthPath, nil, func(r *http.Request) { r.Host = g.router.HTTPAddr() }); resp.StatusCode != 200 {
		t.Errorf("the health path at the address of the node: %s", resp.Status)
	}
	rt.Whitelist = []string{"fe80::/10"}
	g.apply(rt)
	if !g.router.table.Load().Find("app.test").Admits("fe80::1%eth0") {
		t.Error("a link-local client is not in fe80::/10")
	}
}

func TestRatesCountNetworksOverIPv6(t *testing.T) {
	g := overIPv6(t, trustProxies("::1"))
	rt := routeTo(backend(t, mirror))
	rt.HTTP = &api.HTTP{RateEvery: time.Hour, RateBurst: 1}
	g.apply(rt)
	for _, c := range []struct {
		client string
		want   int
	}{
		{"2001:db8:0:1::1", 200}, {"[2001:db8:0:1:ffff::2]:4711", 429}, {"2001:db8:0:2::1", 200},
		{"192.0.2.1", 200}, {"::ffff:192.0.2.1", 429}, {"::ffff:192.0.2.2", 200},
	} {
		if resp, _ := g.do("GET", "/", nil, forwardedFor(c.client)); resp.StatusCode != c.want {
			t.Errorf("%s: %s, want %d", c.client, resp.Status, c.want)
		}
	}
}
