package rack

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/browser"
	"slipway/e2e/programs"
)

// TestBenchDevelop measures what a developer waits for. The rows go to the file in SLIPWAY_BENCH_DEVELOP.
func TestBenchDevelop(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_DEVELOP")
	r := start(t)
	r.BaseImages("busybox")
	dir := filepath.Join(r.Dir, "hello")
	if err := os.CopyFS(dir, os.DirFS("../../examples/hello")); err != nil {
		t.Fatal(err)
	}
	const folders, each = 1000, 100
	for i := range folders {
		folder := filepath.Join(dir, "assets", strconv.Itoa(i))
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		for j := range each {
			text := fmt.Sprintf("%x", sha256.Sum256([]byte(strconv.Itoa(i*each+j)))) // as different as real files
			writeFile(t, filepath.Join(folder, fmt.Sprintf("%d.txt", j)), text)
		}
	}

	cmd, out := r.CLI(t.Context(), "start"), &output{}
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		cmd.Process.Signal(syscall.SIGINT)
		cmd.Wait()
	}()
	r.Await("address", 5*time.Minute, func() (string, bool) {
		return out.String(), strings.Contains(out.String(), "web is at")
	})
	var edits []time.Duration
	for i := range 21 {
		text := fmt.Sprintf("edit %d", i)
		began := time.Now()
		writeFile(t, filepath.Join(dir, "index.html"), text)
		for r.get("hello") != text {
			if time.Since(began) > 30*time.Second {
				t.Fatalf("the edit does not arrive:\n%s", out.String())
			}
		}
		edits = append(edits, time.Since(began))
	}
	rows.Add("sync_ms", 1000*bench.Median(edits).Seconds(), "ms", "limit", 300,
		"from an edit until the running process serves it, beside 100,000 other files; median of 21")

	const span = 20 * time.Second
	time.Sleep(5 * time.Second) // until the last edit is over
	before := cpuTime(cmd.Process.Pid)
	time.Sleep(span) // what is measured
	rows.Add("start_idle_cpu_percent", 100*(cpuTime(cmd.Process.Pid)-before).Seconds()/span.Seconds(), "%", "limit", 1,
		"of one core, by slipway start, while none of 100,000 files changes; 20 s")
	firstPage(r, rows)
	goEdit(r, rows)
}

// goEdit measures how long an edit of Go source takes in examples/shop, whose processes compile it.
func goEdit(r *rack, rows *bench.Report) {
	r.BaseImages("golang", "postgres", "redis")
	dir := filepath.Join(r.Dir, "shop")
	programs.Box(r.T)
	if err := os.CopyFS(dir, os.DirFS("../../examples/shop")); err != nil {
		r.T.Fatal(err)
	}
	out, stop := r.backgroundIn(dir, "start")
	defer stop(syscall.SIGINT)
	var page string
	r.Await("address of the shop", 5*time.Minute, func() (string, bool) {
		found := regexp.MustCompile(`web is at \S+ and (http://localhost:\d+)`).FindStringSubmatch(out.String())
		if found != nil {
			page = found[1]
		}
		return out.String(), found != nil
	})
	edit := func(file, old, new string) time.Duration {
		source := string(readFile(r.T, filepath.Join(dir, file)))
		var edits []time.Duration
		for i := range 7 {
			text := fmt.Sprintf("edit %d of %s", i, file)
			began := time.Now()
			writeFile(r.T, filepath.Join(dir, file), strings.Replace(source, old, fmt.Sprintf(new, text), 1))
			for !strings.Contains(read(page), text) {
				if time.Since(began) > time.Minute {
					r.T.Fatalf("the edit does not arrive:\n%s", out.String())
				}
				time.Sleep(10 * time.Millisecond) // the processors are for the compiler
			}
			edits = append(edits, time.Since(began))
			time.Sleep(3 * time.Second) // until the worker is compiled too
		}
		return bench.Median(edits)
	}
	rows.Add("develop_page_ms", 1000*edit("page.html", "visits", "%s: visits").Seconds(), "ms", "limit", 1000,
		"from an edit of the page of examples/shop until it is served; median of 7")
	const count = "fmt.Sprint(counts[name])"
	served := edit("main.go", count, count+` + "%s"`)
	var alone []time.Duration
	r.Must("exec", "web", "-a", "shop", "--", "sh", "-c", "mkdir /tmp/alone && cp go.mod go.sum *.go *.html /tmp/alone")
	for i := range 6 {
		began := time.Now()
		r.Must("exec", "web", "-a", "shop", "--", "sh", "-c",
			fmt.Sprintf("cd /tmp/alone && sed -i 's/edit [0-9]*/edit %d/' main.go && go build -o /tmp/alone.out .", 100+i))
		alone = append(alone, time.Since(began))
	}
	rows.Add("develop_go_ms", 1000*served.Seconds(), "ms", "go build alone", 1000*bench.Median(alone[1:]).Seconds(),
		"from an edit of Go source until the page of examples/shop has it; median of 7")
}

// read returns a page, or an error as a text.
func read(page string) string {
	resp, err := http.Get(page)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body) // the process may end meanwhile
	return string(b)
}

const (
	// loaded is how long the browser took to load a page that it was sent to, in ms.
	loaded = `new Promise(tell => new PerformanceObserver(seen => seen.getEntries().forEach(e => tell(e.loadEventEnd)))
		.observe({type: "navigation", buffered: true}))`
	// noteClick makes seen tell how long it takes from the next click until another page is on the screen, in ms. It is
	// there at the latest when the frame after it begins.
	noteClick = `(addEventListener("click", () => {
		const began = performance.now(), frame = () => new Promise(requestAnimationFrame);
		seen = new Promise(tell => new MutationObserver(async () => {
			await frame();
			await document.fonts.ready;
			await frame();
			tell(performance.now() - began);
		}).observe(document.documentElement, {childList: true}));
	}, true), 0)`
)

// firstPage measures how long a browser that was never there needs to show the console, and what it needs for a page
// of two letters.
func firstPage(r *rack, rows *bench.Report) {
	var firsts, pages, floors []float64
	for range 9 {
		link := document[struct{ URL string }](r, "console", "--json")
		b := browser.Open(r.T, link.URL)
		took := func(what string) float64 {
			ms, err := strconv.ParseFloat(b.Eval(what), 64)
			if err != nil {
				r.T.Fatal(err)
			}
			return ms
		}
		b.Go(link.URL)
		b.Await("signs you in once")
		b.Eval(noteClick)
		b.Click("Sign in")
		b.Await(r.Verdict())
		firsts = append(firsts, took("seen"))
		server, _, _ := strings.Cut(link.URL, "/console/")
		b.Go(server + "/health")
		b.Go(server + "/health") // in the same process as the page before, like the console
		floors = append(floors, took(loaded))
		b.Go(server + "/console/")
		pages = append(pages, took(loaded))
	}
	rows.Add("console_first_page_ms", bench.Median(firsts), "ms", "limit", 100,
		"from the click on Sign in, in a new Chromium, until the first page is on the screen, on loopback; median of 9")
	rows.Add("console_page_ms", bench.Median(pages), "ms", "the same Chromium with an empty page",
		bench.Median(floors), "until it has loaded the first page with all it needs, when signed in; median of 9")
}
