package rack

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/browser"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

var rewrite = flag.Bool("rewrite", false, "let TestTutorial write docs/console.png anew")

// TestTutorial follows docs/start/tutorial.md: it types the commands of its console blocks into a shell, compares what they
// print with the page, and makes the edits of its diff blocks. newReader has what is substituted.
func TestTutorial(t *testing.T) {
	need.Long(t)
	need.Room(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/start/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	steps, cleanUp, ok := strings.Cut(string(page), "\n## 6. Clean up\n")
	if !ok {
		t.Fatal("the page has no step that cleans up")
	}
	r := newReader(t)
	r.follow(steps)
	r.shopGoesOn()
	r.follow(cleanUp)
}

// TestQuickStart types docs/start/quickstart.md in the same way, on a rack like that of make up.
func TestQuickStart(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/start/quickstart.md")
	if err != nil {
		t.Fatal(err)
	}
	r := &rack{Test: rig.Start(t, rig.Config{Place: rig.InOneProcess})}
	r.BaseImages("busybox")
	home := t.TempDir()
	writeFile(t, home+"/.curlrc", fmt.Sprintf("silent\nshow-error\nnoproxy = *\nconnect-to = \"::127.0.0.1:%d\"\n", r.HTTPS))
	(&reader{rack: r, dir: "../..", env: r.shellEnv(home)}).follow(string(page))
}

// shellEnv returns the variables of a reader's shell, in which slipway is logged in.
func (r *rack) shellEnv(home string) []string {
	return append(r.CLI(r.T.Context()).Env, "TERM=xterm", "SHELL=/bin/sh", "HTTPS_PROXY="+proxyTo(r.T, r.HTTPS),
		"NO_PROXY="+api.RackHost, "HOME="+home, "CURL_HOME="+home, "PATH="+r.Tools+":"+os.Getenv("PATH"))
}

// reader follows a page on a rack.
type reader struct {
	*rack
	env     []string // of the shell
	dir     string   // of the shell
	code    int      // of the last command
	options string   // that lead slipway to the CA of the test
}

// newReader substitutes what needs a machine of its own, or the internet:
//
//   - `slipwayd dev` for the installation of the package, which e2e/vm tests;
//   - a DNS server of the test for the reader's records; curl and slipway connect to the router, whatever the host;
//   - Pebble for Let's Encrypt; curl trusts only its root.
func newReader(t *testing.T) *reader {
	t.Helper()
	programs.Box(t)
	dns := acmetest.NewDNS(t)
	r := &rack{Test: rig.Start(t, rig.Config{Place: rig.InOneProcess, Flags: []string{
		"--domain", "apps.example.com", "--public-https", "443", "--resolver", dns.Addr}})}
	r.node = r.Nodes()[0]
	r.BaseImages("golang", "postgres", "redis")
	go r.favourBuilds()

	// A CA uses only ports 80 and 443, so the rack gets a loopback address that no other rack has.
	public := fmt.Sprintf("127.78.%d.%d", r.HTTP>>8, r.HTTP&0xff)
	acmetest.Forward(t, public+":80", r.HTTP)
	acmetest.Forward(t, public+":443", r.HTTPS)
	for _, host := range []string{"shop.example.com", "shop.apps.example.com", "web.shop.apps.example.com"} {
		dns.Set(host, public)
	}
	ca := acmetest.New(t, acmetest.Config{DNS: dns, HTTPPort: 80, TLSPort: 443})

	home := t.TempDir()
	writeFile(t, home+"/directory.pem", ca.Roots)
	writeFile(t, home+"/root.pem", ca.SignersPEM)
	writeFile(t, home+"/.curlrc", fmt.Sprintf(
		"silent\nshow-error\nnoproxy = *\nconnect-to = \"::127.0.0.1:%d\"\ncacert = %s/root.pem\n", r.HTTPS, home))
	return &reader{
		rack: r, dir: "../..", options: " --directory " + ca.Directory + " --roots ~/directory.pem",
		env: r.shellEnv(home),
	}
}

var blocks = regexp.MustCompile("(?s)```(console|diff)\n(.*?)```")

// follow does what a part of the page says.
func (r *reader) follow(text string) {
	for _, block := range blocks.FindAllStringSubmatch(text, -1) {
		if block[1] == "diff" {
			r.edit(block[2])
			continue
		}
		commands := strings.Split("\n"+block[2], "\n$ ")[1:]
		for i, c := range commands {
			line, shown, _ := strings.Cut(c, "\n")
			r.enter(line, shown)
			if fails := i+1 < len(commands) && strings.HasPrefix(commands[i+1], "echo $?"); r.code != 0 && !fails {
				r.T.Fatalf("%s: exit code %d", line, r.code)
			}
		}
	}
}

// edit applies a diff without line numbers to the file that its first line names.
func (r *reader) edit(diff string) {
	head, diff, _ := strings.Cut(diff, "\n")
	file := filepath.Join(r.dir, strings.TrimPrefix(head, "--- "))
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	text, err := os.ReadFile(file)
	if err != nil || strings.Count(string(text), before) != 1 {
		r.T.Fatalf("%s does not have these lines once (%v):\n%s", file, err, before)
	}
	writeFile(r.T, file, strings.Replace(string(text), before, after, 1))
}

// lookups change nothing, so a reader who is too early types them again.
var lookups = regexp.MustCompile(`^slipway (status|ps|certs|logs .*)$`)

// curlUntrusted is the exit code of curl for a certificate that it does not trust. It has sent no request then.
const curlUntrusted = 60

// enter types a line, and compares its output with what the page shows.
func (r *reader) enter(line, shown string) {
	if strings.HasPrefix(line, "slipway certs authority set") {
		line += r.options
	}
	var out string
	begun := time.Now()
	r.Await("output of "+line, 30*time.Second, func() (string, bool) {
		out = r.shell(line)
		early := lookups.MatchString(line) && !shows(shown, out) || r.code == curlUntrusted // the router gets it last
		return out, !early
	})
	r.T.Logf("%.1f s\n$ %s\n%s", time.Since(begun).Seconds(), line, out)
	if !shows(shown, out) {
		r.T.Errorf("%s: the page shows another output:\n%s", line, shown)
	}
}

// shell runs a line on a terminal, with the directory and the exit code that the line before has left.
func (r *reader) shell(line string) string {
	ctx, cancel := context.WithTimeout(r.T.Context(), 30*time.Minute) // builds get what other tests leave
	defer cancel()
	script := fmt.Sprintf("(exit %d)\n%s\ncode=$?; pwd >%s; exit $code", r.code, line, filepath.Join(r.Dir, "pwd"))
	cmd := exec.CommandContext(ctx, "script", "--quiet", "--return", "--command", script, os.DevNull)
	cmd.Dir, cmd.Env, cmd.WaitDelay = r.dir, r.env, time.Second
	if _, err := cmd.StdinPipe(); err != nil { // nobody types, and the input does not end
		r.T.Fatal(err)
	}
	out, failure := cmd.CombinedOutput()
	dir, err := os.ReadFile(filepath.Join(r.Dir, "pwd"))
	if err != nil || cmd.ProcessState == nil {
		r.T.Fatalf("%s: %v, %v\n%s", line, failure, err, out)
	}
	r.dir, r.code = strings.TrimSpace(string(dir)), cmd.ProcessState.ExitCode()
	return onScreen(string(out))
}

// escape matches a sequence that controls a terminal, or a return to the start of the line. One that goes up has by
// how many lines.
var escape = regexp.MustCompile(`\r|\x1b\[(?:(\d+)A|[0-9;?]*[A-Za-z])`)

// onScreen returns what a terminal shows of an output. Programs go back only to write everything after that anew.
func onScreen(out string) (shown string) {
	out = strings.ReplaceAll(out, "\r\n", "\n")
	for {
		at := escape.FindStringSubmatchIndex(out)
		if at == nil {
			return shown + out
		}
		lines := strings.Split(shown+out[:at[0]], "\n")
		if up, _ := strconv.Atoi(out[max(0, at[2]):max(0, at[3])]); up > 0 || out[at[0]] == '\r' {
			lines = append(lines[:len(lines)-up-1], "")
		}
		shown, out = strings.Join(lines, "\n"), out[at[1]:]
	}
}

// proxyTo returns the URL of a proxy that connects to a port of this machine, whatever the host is.
func proxyTo(t *testing.T, port int) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		router, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer router.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(client, router)
		io.Copy(router, client)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// varying is what differs from run to run: IDs, times, durations, sizes, and the port of the router.
var varying = regexp.MustCompile(`\b[BDKR][A-Z]{10}\b|\bp[a-z]{10}\b|\d{4}[-/]\d\d[-/]\d\d([T ]\d\d:\d\d:\d\dZ?)?|` +
	`\b\d\d:\d\d:\d\d\b|\b[\d.]+ ?(m?s|[kKM]?i?B)\b|\b\d+ (second|minute)s? ago|\bnow\b|localhost:\d+`)

// shows reports whether a page shows an output. A line "..." stands for any lines, and "..." in a line for any text.
// The width of columns does not count.
func shows(shown, out string) bool {
	lines := func(text string) (all []string) {
		for line := range strings.Lines(varying.ReplaceAllString(text, "#")) {
			if words := strings.Fields(line); len(words) > 0 {
				all = append(all, strings.Join(words, " ")+"\n")
			}
		}
		return all
	}
	pattern := "^"
	for _, line := range lines(shown) {
		if line == "...\n" {
			pattern += `(.*\n)*`
		} else {
			pattern += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		}
	}
	return regexp.MustCompile(pattern + "$").MatchString(strings.Join(lines(out), ""))
}

// TestShows: the comparison of TestTutorial forgives IDs and times, and nothing else.
func TestShows(t *testing.T) {
	const out = "Promoting RABCDEFGHIJ... OK\nweb   v2 is live (0.4 s)\n3 visits\n"
	for shown, want := range map[string]bool{
		"Promoting RKLMNOPQRST... OK\nweb v2 is live (12.0 s)\n3 visits": true,
		"...\nweb v2 ...\n...":           true,
		"...\n4 visits":                  false,
		"...\nweb v3 ...\n...":           false,
		"...\nweb v2 is live (0.4 s)":    false,
		"...\n3 visits\nPromoting ...\n": false,
		"":                               false,
	} {
		if shows(shown, out) != want {
			t.Errorf("shows(%q) is %t", shown, !want)
		}
	}
}

// shopGoesOn checks what the page says but does not show: a deployment keeps the databases and migrates once, the timer
// runs, and the console deploys too.
func (r *reader) shopGoesOn() {
	databases := func() []string {
		return regexp.MustCompile(`(?m)^p\w+`).FindAllString(
			r.Must("ps", "-a", "shop", "-s", "resource-database")+r.Must("ps", "-a", "shop", "-s", "resource-cache"), -1)
	}
	logs := func() string { return r.Must("logs", "--no-follow", "--since", "0", "-a", "shop") }
	r.enter("slipway status", "Nothing is wrong.") // the timer may have failed during the restore, and runs again
	before := databases()
	writeFile(r.T, filepath.Join(r.dir, "page.html"), "Sale! $database visits")
	r.Must("build", r.dir, "-a", "shop", "-d", "Start the sale")
	b := r.watched("shop", "v5")
	r.enter("curl https://shop.example.com", "Sale! 6 visits")
	if after := databases(); len(before) != 2 || !slices.Equal(before, after) {
		r.T.Errorf("a deployment replaced databases: %q, then %q", before, after)
	}
	if n := strings.Count(logs(), "the tables are there"); n != 5 {
		r.T.Errorf("the migration ran %d times in 5 deployments", n)
	}
	// The schedule has a run each minute. The one-off of the page ran as the worker.
	report := regexp.MustCompile(` web/.* visits, \d orders sent`)
	r.Await("log line of the timer", 90*time.Second, func() (string, bool) {
		out := logs()
		return out + r.Must("timers", "-a", "shop"), report.MatchString(out)
	})
	if b != nil {
		r.portrait(b)
	}
}

// portraitMax limits the picture in the README, which every clone has in all its versions.
const portraitMax = 80_000

// portrait takes the picture of the console for the README.
func (r *reader) portrait(b *browser.Browser) {
	r.Must("scale", "web", "--count", "3", "-a", "shop")
	b.Click("shop")
	b.Await("3 of 3 ready")
	picture := b.Window(1100, 520)
	if *rewrite && len(picture) > portraitMax {
		r.T.Errorf("the picture of the console has %d bytes, the limit is %d", len(picture), portraitMax)
	}
	writeFile(r.T, filepath.Join(r.T.ArtifactDir(), "console.png"), string(picture))
	if *rewrite && !r.T.Failed() {
		writeFile(r.T, "../../docs/console.png", string(picture))
	}
}

// watched deploys a release in the console, and follows it on a page that is loaded once. The pictures of the pages are
// artifacts of the test. Without Chromium, it deploys with the CLI and returns nil.
func (r *rack) watched(app, version string) *browser.Browser {
	r.T.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		r.Must("releases", "promote", version, "-a", app)
		return nil
	}
	link := document[struct{ URL string }](r, "console", "--json").URL
	b := browser.Open(r.T, link)
	look := func(page string) {
		for _, width := range []int64{390, 1920, 1024} { // which shows all links
			b.Look(width, false)
			b.Picture(filepath.Join(r.T.ArtifactDir(), fmt.Sprintf("%s-%d.png", page, width)))
		}
		b.Audit(page)
	}
	b.Go(link)
	b.Await("signs you in once")
	b.Click("Sign in")
	b.Await("Nothing is wrong")
	look("rack")
	b.Click(app)
	b.Await("Timers")
	look("app")
	b.Click("Deployments")
	b.Await("Deployments of")
	b.Pick(version)
	b.Await("Another build")
	look("release")
	b.Click("Deploy " + version)
	b.Await("/deployments/")
	b.Eval("window.loaded = 'once'")
	look("underway")
	b.Await(version + " is live")
	b.Await("verified")
	if is := b.Eval("window.loaded"); is != "once" {
		r.T.Errorf("the page has been loaded again while %s was deployed", version)
	}
	look("deployment")
	return b
}
