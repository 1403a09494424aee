package rack

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/e2e/browser"
	"slipway/e2e/need"
	"slipway/internal/requests/reports"
)

const checkoutManifest = `environment: [MODE=]
services:
  web:
    build: .
    port: 3000
    health: {path: /check, grace: 1, interval: 1}
    tls: {redirect: false}
    scale: {count: 1, cpu: 20, memory: 64}
`

// TestAReleaseBreaksOneRoute: after a deployment, a fifth of the checkouts fail and others take two seconds. The app
// has no alert and no access log. Within three minutes, status, a channel and the console name the route and release.
func TestAReleaseBreaksOneRoute(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	messages := make(chan string, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if body, _ := io.ReadAll(req.Body); strings.Contains(string(body), "requests/shop/web") {
			messages <- string(body)
		}
	}))
	defer hook.Close()
	r.Must("alerts", "add", hook.URL)
	r.Must("deploy", r.Source("shop", checkoutManifest), "-a", "shop")
	keepShopping(t, strings.TrimSuffix(r.url("shop"), "/"))
	r.Await("the routes", time.Minute, func() (string, bool) {
		time.Sleep(2 * time.Second) // each command takes CPU time
		routes := document[reports.Report](r, "requests", "--json", "-a", "shop").Routes
		return fmt.Sprint(routes), slices.ContainsFunc(routes, func(r reports.Route) bool { return r.Route == "POST /checkout" })
	})
	link := document[struct{ URL string }](r, "console", "--json").URL
	w := week{withArchive{rack: r, app: "shop"}, browser.Open(t, link)}
	w.b.Look(1440, false)
	w.b.Go(link)
	w.b.Await("signs you in once")
	w.b.Click("Sign in")
	w.b.Await("shop")

	released := time.Now()
	r.Must("env", "set", "MODE=regressed", "--promote", "-a", "shop")
	var message string
	select {
	case message = <-messages:
	case <-time.After(3 * time.Minute):
	}
	status, _ := r.Slipway("status")
	console, _, _ := strings.Cut(link, "/console/")
	w.b.Go(console + "/console/apps/shop")
	named := regexp.MustCompile(`(?s)\d+% of POST /checkout requests are failing, starting with v2 \(0% before\)` +
		`.*slipway rollback v1 -a shop`)
	for where, text := range map[string]string{"the channel": message, "status": status, "the console": w.b.Text()} {
		if !named.MatchString(text) || time.Since(released) > 3*time.Minute {
			t.Errorf("after %s, %s says:\n%s", time.Since(released), where, text)
		}
	}
	t.Logf("after %s:\n%s\n%s", time.Since(released), message, status)
	w.findsTheCause(console)

	r.Must("rollback", "v1", "-a", "shop")
	r.Await("the end of the trouble", time.Minute, func() (string, bool) {
		list, err := r.Troubles(t.Context(), "shop")
		return fmt.Sprint(list, err), err == nil && len(list) == 0
	})
}

// findsTheCause goes from the failing route to the app's log, in the CLI and in the console.
func (w week) findsTheCause(console string) {
	const cause = "column coupon does not exist"
	out := w.Must("requests", "-a", "shop")
	w.T.Log(out, w.Must("metrics", "-a", "shop", "--since", "10m", "--query", "sum(slipway_process_memory_bytes)"))
	if !strings.Contains(out, "GET /orders/:id") || strings.Contains(out, "hidden") {
		w.T.Error("the paths are not folded")
	}
	_, command, _ := strings.Cut(out, "  slipway ")
	if logs := w.Must(strings.Fields(command)...); !strings.Contains(logs, cause) {
		w.T.Errorf("slipway %s:\n%s", command, logs)
	}
	if out, code := w.Slipway("requests", "wbe", "-a", "shop"); code == 0 {
		w.T.Errorf("for an unknown service: %s", out)
	}
	w.see("app", "500 from the app")
	w.b.Click("View logs")
	w.b.Await(cause)
	deployments, err := w.Deployments(w.T.Context(), "shop")
	if err != nil {
		w.T.Fatal(err)
	}
	w.b.Go(console + "/console/apps/shop/deployments/" + string(deployments[0].ID))
	w.see("deployment", "Routes before and after")
}

// visitorAt returns a client with its own loopback address.
func visitorAt(host byte) *http.Client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}
	return &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(addr) // net/http has joined it
			return dialer.DialContext(ctx, network, net.JoinHostPort("127.0.0.1", port))
		},
	}}
}

// keepShopping sends a few requests a second until the test ends, from enough addresses for the routes to be named.
func keepShopping(t *testing.T, site string) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	clients := []*http.Client{visitorAt(1), visitorAt(2), visitorAt(3)}
	var visitors sync.WaitGroup
	t.Cleanup(visitors.Wait)
	t.Cleanup(cancel)
	for path, method := range map[string]string{
		"/checkout?card=hidden%d": "POST", "/orders/%d": "GET", "/assets/app-%d.js": "GET", "/?page=%d": "GET",
	} {
		visitors.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				req, _ := http.NewRequestWithContext(ctx, method, site+fmt.Sprintf(path, n), nil) // the URL is valid
				if answer, err := clients[n%len(clients)].Do(req); err == nil {
					answer.Body.Close()
				}
				time.Sleep(200 * time.Millisecond) // the pace of a visitor
			}
		})
	}
}
