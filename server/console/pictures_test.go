package console

import (
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/docs"
	"slipway/e2e/browser"
	"slipway/e2e/need"
)

var (
	pictures = flag.String("pictures", "", "write pictures of all pages to this directory")
	only     = flag.String("only", "", "look only at pages whose names match")
	widths   = flag.String("widths", "", "look at the pages in windows of these widths, such as 390,1024,1440")
	sound    = flag.Bool("sound", false, "look at a rack without troubles")
	audit    = flag.Bool("audit", true, "let axe check the pages")
)

// addresses returns all pages and forms by a name, and some of them in more than one state.
func addresses() map[string]string {
	all := map[string]string{
		"running": "apps/shop/deployments/D14", "failed": "apps/shop/deployments/D13",
		"found": "apps/shop/logs?find=order&since=2026-01-31T09:00", "apps-why": "apps/shop/why?of=worker",
		"activity": "apps/shop/databases/database?wait=1", "missing": "apps/shpo", "sign-in": "sign-in",
		"no-shell": "apps/shop/processes/pmoqgxmvayv/shell", "ended-shell": "apps/shop/processes/pendedended/shell",
	}
	name := strings.NewReplacer("{$}", "rack", "/{app}", "", "/{id}", "-one", "/{node}", "-one", "/{process}", "",
		"/{resource}", "-one", "/{page}", "", "/", "-")
	for path := range views() {
		address, _ := sample(path)
		all[name.Replace(path)] = cmp.Or(all[name.Replace(path)], address)
	}
	for path := range actions() {
		all["form-"+name.Replace(path)], _ = sample(path)
	}
	return all
}

// awaited is what pages say after their scripts have run.
var awaited = map[string]string{"apps-processes-shell": "app@web", "no-shell": "has no shell", "apps": "% of a core",
	"apps-domains": "points", "risks": "no capacity", "drains": "loki", "apps-data": "uploads",
	"apps-databases-one": "waits for 7",
	"apps-git":           "from a fork", "apps-proposals": "Promote from staging", "apps-proposals-one": "Approve", "teams": "retail"}

// look opens a console in a browser, as an admin. It returns the address of the console.
func look(t *testing.T, f *fakeRack) (*browser.Browser, string) {
	f.now = time.Now()
	return lookAt(t, serveRack(t, f), f.now)
}

// lookAt is look for any control API, with a clock that stands still.
func lookAt(t *testing.T, conn *grpc.ClientConn, now time.Time) (*browser.Browser, string) {
	server := httptest.NewUnstartedServer(open(Config{Conn: conn, Now: func() time.Time { return now },
		Log: slog.New(slog.DiscardHandler), Manual: docs.Manual, Uploads: t.TempDir()}, os.DirFS("files")))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.CloseClientConnections)
	b := browser.Open(t, server.URL)
	_, port, _ := strings.Cut(strings.TrimPrefix(server.URL, "https://"), ":")
	b.SetCookie("__Host-slipway-"+port, "admin")
	return b, server.URL + Path
}

// picture writes a picture of the page, if pictures are wanted.
func picture(b *browser.Browser, name string) {
	if *pictures != "" {
		b.Picture(filepath.Join(*pictures, name+".png"))
	}
}

// TestPages looks at every page and form. The second window is dark. Forms are all alike, so they get one window.
func TestPages(t *testing.T) {
	need.Time(t)
	b, console := look(t, &fakeRack{sound: *sound})
	all := addresses()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !regexp.MustCompile(*only).MatchString(name) {
			continue
		}
		b.Go(console + all[name])
		if says := awaited[name]; says != "" {
			b.Await(says)
		}
		for i, width := range strings.Split(cmp.Or(*widths, need.Size("390", "390,1024,1440")), ",") {
			if i > 0 && strings.HasPrefix(name, "form-") && *only == "" {
				break
			}
			var w int64
			fmt.Sscan(width, &w)
			b.Look(w, i == 1)
			picture(b, name+"-"+width)
			if i < 2 && *audit {
				b.Audit(name + " at " + width)
			} else {
				b.Fits(name + " at " + width)
			}
		}
	}
}

// TestDialogs: a form opens over its page, and keeps what was typed and chosen when it is refused.
func TestDialogs(t *testing.T) {
	need.Time(t)
	f := &fakeRack{refusals: map[string]error{"Deploy": api.Errorf(api.CodeInvalid, "required env: KEY")}}
	b, console := look(t, f)
	b.Look(1440, false)
	b.Go(console + "apps/shop/variables")
	b.Click("Set variables")
	b.Type("f-text", "NEW=1\rSTRIPE_KEY=other")
	b.Click("Review changes")
	b.Await("These changes will be saved")
	picture(b, "dialog-difference")
	b.Audit("the difference")
	b.Click("Save only")
	b.Await("Saved as v15")
	b.Click("Show values")
	b.Await("recorded in the audit log")
	b.Submit()
	b.Await(secretValue)
	picture(b, "dialog-values")
	b.Audit("the values")
	b.Click("Done")
	if b.Eval("new Promise(r => setTimeout(r, 100)).then(() => document.body.innerHTML.includes('swordfish'))") != "false" {
		t.Error("the values stay in the page")
	}

	dir := t.TempDir()
	for _, name := range []string{".dockerignore", "node_modules/big", "app/node_modules/needed"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte("node_modules\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	b.Go(console + "apps/shop")
	b.Click("Deploy source")
	b.Choose("f-folder", dir)
	b.Click("Build and deploy")
	b.Await("Required env: KEY")
	picture(b, "dialog-refused")
	if n := b.Eval("document.getElementById('f-folder').files.length"); n != "3" {
		t.Errorf("after the refusal, %s files are chosen", n)
	}
	b.Click("Cancel")

	b.Await("% of a core")
	b.Eval(`(() => { const plot = document.querySelector(".plot"), box = plot.getBoundingClientRect();
		plot.dispatchEvent(new PointerEvent("pointermove", {bubbles: true, clientX: box.left + box.width * .3})) })()`)
	if tip := b.Eval("document.getElementById('tip').innerText"); !regexp.MustCompile(`\d:\d\d \S+\n[\d.]+ per second(?s:.*)v13 failed`).MatchString(tip) {
		t.Errorf("under the pointer: %q", tip)
	}
	picture(b, "pointer")
}

// TestLogsOnAPhone: the app is named, and most of the screen is for log lines.
func TestLogsOnAPhone(t *testing.T) {
	need.Time(t)
	f := &fakeRack{sound: true, now: time.Now()}
	b, console := lookAt(t, serveControl(t, showcase{f}), f.now)
	b.Look(390, false)
	b.Go(console + "apps/shop/logs")
	b.Await("confirmation queued")
	picture(b, "phone-logs")
	shown := b.Eval(`(log => [...log.querySelectorAll("li")].map(li => li.getBoundingClientRect())
		.filter(li => li.top >= log.offsetTop && li.bottom <= innerHeight).length)(document.getElementById("log"))`)
	if n, _ := strconv.Atoi(shown); n < 18 || b.Eval(inWindow+`("shop")`) != "true" {
		t.Errorf("a phone shows %s entries of:\n%s", shown, b.Text())
	}
}

// TestANoticeOnlyWithoutUpdates: a page says nothing about its connection, unless it may be out of date.
func TestANoticeOnlyWithoutUpdates(t *testing.T) {
	need.Time(t)
	f := &fakeRack{sound: true, now: time.Now()}
	conn := serveRack(t, f)
	b, console := lookAt(t, conn, f.now)
	b.Go(console + "apps/shop/variables")
	b.Await("Healthy")
	b.Click("Pause live updates")
	b.Await("may be out of date")
	b.Click("Resume live updates")
	if strings.Contains(b.Text(), "out of date") {
		t.Errorf("with updates, the page says:\n%s", b.Text())
	}
	conn.Close()
	b.Click("Pause live updates") // so that the test need not wait for the next version of the page
	b.Click("Resume live updates")
	b.Await("Connection lost")
}

// TestLinesArrive: the page with logs shows the lines that its stream brings, also if the page grows before they come.
func TestLinesArrive(t *testing.T) {
	need.Time(t)
	b, console := look(t, &fakeRack{})
	b.Go(console + "apps/shop/logs?find=order")
	b.Await("order sent")
	b.Eval(`(() => {
		document.getElementById("lines").after(Object.assign(document.createElement("div"), {style: "height: 3000px"}));
		const script = performance.getEntriesByType("resource").find(r => r.name.includes("lines"));
		import(script.name).then(m => m.addLines({html: "<li data-key=late>a late line</li>"}));
	})()`)
	b.Await("a late line")
}
