package console

import (
	"flag"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/e2e/browser"
)

var (
	pictures = flag.String("pictures", "", "write pictures of all pages to this directory")
	only     = flag.String("only", "", "look only at pages whose names match")
	widths   = flag.String("widths", "390,1024,1920", "look at the pages in windows of these widths")
)

// addresses are all kinds of pages.
var addresses = map[string]string{
	"rack": "", "events": "events", "app": "apps/shop", "deployments": "apps/shop/deployments",
	"running": "apps/shop/deployments/D14",
	"failed":  "apps/shop/deployments/D13", "succeeded": "apps/shop/deployments/D12", "releases": "apps/shop/releases",
	"release": "apps/shop/releases/R13", "builds": "apps/shop/builds", "build": "apps/shop/builds/B15",
	"logs": "apps/shop/logs", "found": "apps/shop/logs?find=order", "why": "apps/shop/why?of=worker",
	"missing": "apps/shpo", "sign-in": "sign-in",
	"shell": "apps/shop/processes/pqckiqeowoa/shell", "no-shell": "apps/shop/processes/pmoqgxmvayv/shell",
	"ended-shell": "apps/shop/processes/pendedended/shell",
}

// awaited is what pages say after their scripts have run.
var awaited = map[string]string{"shell": "app@web", "no-shell": "has no shell"}

// TestPages looks at every page in both themes and in windows of three widths; at all combinations only for pictures.
func TestPages(t *testing.T) {
	if testing.Short() {
		t.Skip("a browser takes long")
	}
	now := time.Now()
	c := open(Config{Conn: serveRack(t, &fakeRack{now: now}), Now: func() time.Time { return now },
		Log: slog.New(slog.DiscardHandler)}, os.DirFS("files"))
	server := httptest.NewUnstartedServer(c)
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.CloseClientConnections()
	b := browser.Open(t, server.URL)
	_, port, _ := strings.Cut(strings.TrimPrefix(server.URL, "https://"), ":")
	b.SetCookie("__Host-slipway-"+port, "pass")
	for name, address := range addresses {
		if !regexp.MustCompile(*only).MatchString(name) {
			continue
		}
		b.Go(server.URL + Path + address)
		if says := awaited[name]; says != "" {
			b.Await(says)
		}
		for _, width := range strings.Split(*widths, ",") {
			for _, dark := range []bool{false, true} {
				if *pictures == "" && dark != (width == "1024") {
					continue // colours do not depend on the width
				}
				var w int64
				fmt.Sscan(width, &w)
				b.Look(w, dark)
				look := fmt.Sprintf("%s-%s-%s", name, width, map[bool]string{false: "light", true: "dark"}[dark])
				if *pictures != "" {
					b.Picture(filepath.Join(*pictures, look+".png"))
				}
				b.Audit(look)
			}
		}
	}
}

// TestLinesArrive: the page with logs shows the lines that its stream brings, also if the page grows before they come.
func TestLinesArrive(t *testing.T) {
	if testing.Short() {
		t.Skip("a browser takes long")
	}
	now := time.Now()
	server := httptest.NewUnstartedServer(New(Config{Conn: serveRack(t, &fakeRack{now: now}),
		Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler)}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.CloseClientConnections()
	b := browser.Open(t, server.URL)
	_, port, _ := strings.Cut(strings.TrimPrefix(server.URL, "https://"), ":")
	b.SetCookie("__Host-slipway-"+port, "pass")
	b.Go(server.URL + Path + "apps/shop/logs?find=order")
	b.Await("order sent")
	b.Eval(`(() => {
		document.getElementById("main").append(Object.assign(document.createElement("div"), {style: "height: 3000px"}));
		const script = performance.getEntriesByType("resource").find(r => r.name.includes("lines"));
		import(script.name).then(m => m.addLines({html: "<li data-key=late>a late line</li>"}));
	})()`)
	b.Await("a late line")
}
