// Package browser opens pages in a headless Chromium, for tests. It fails a test if a page asks another host for
// anything, breaks its own policy, or has an error in a script.
package browser

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"slipway/e2e/hosts"
	"slipway/e2e/need"
)

// stepMax is how long one step may take on a busy machine.
const stepMax = time.Minute

// Browser is a window with its own profile.
type Browser struct {
	t    *testing.T
	ctx  context.Context //nolint:containedctx // chromedp keeps the window in it.
	host string          // that pages may talk to
	// others may be talked to as well.
	others []string

	mu       sync.Mutex
	problems []string
}

// Open starts a browser for the pages of one server, which may lead to others (HOST:PORT).
func Open(t *testing.T, server string, others ...string) *Browser {
	t.Helper()
	program := need.Path(t, "chromium")
	at, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	options := []chromedp.ExecAllocatorOption{chromedp.ExecPath(program),
		chromedp.UserDataDir(t.TempDir()), chromedp.Env("TMPDIR=" + t.TempDir()),
		chromedp.Headless, chromedp.NoSandbox, chromedp.DisableGPU, chromedp.NoFirstRun,
		chromedp.IgnoreCertErrors, // racks sign their own
		chromedp.Flag("host-resolver-rules", "MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")}
	if need.Privileged() {
		options = append(options, isolated(t, append([]string{at.Host}, others...)))
	}
	ctx, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	b := &Browser{t: t, host: at.Host, others: others}
	ctx, closeWindow := chromedp.NewContext(ctx, chromedp.WithListener(b.hear))
	t.Cleanup(closeWindow)
	b.ctx = ctx
	// the first context owns the window
	if err := chromedp.Do(ctx, call(log.Enable, cdp.Empty{}), call(network.Enable, network.EnableParams{}),
		call(emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Calm)
	return b
}

// isolated lets a browser reach only the servers. It also keeps the links of containers away from it: when one comes or
// goes, Chromium gives up all that it loads.
func isolated(t *testing.T, servers []string) chromedp.ExecAllocatorOption {
	t.Helper()
	for i, server := range servers {
		if _, port, ok := strings.Cut(server, ".localhost:"); ok {
			servers[i] = "127.0.0.1:" + port
		}
	}
	network, err := hosts.Isolate(slices.Compact(servers)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := network.Close(); err != nil {
			t.Error(err)
		}
	})
	return chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // the default of chromedp
		network.Enter(cmd)
	})
}

// call returns a command of the browser's protocol as an action.
func call[P, R any](command cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, command, params)
		return err
	})
}

// hear notes what should not happen on any page.
func (b *Browser) hear(event any) {
	problem := ""
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		if at, err := url.Parse(e.Request.URL); err == nil && at.Host != b.host && at.Host != "" &&
			!slices.Contains(b.others, at.Host) {
			problem = "the page asks " + e.Request.URL
		}
	case *runtime.EventExceptionThrown:
		problem = "a script failed: " + e.ExceptionDetails.Text + " " + e.ExceptionDetails.Exception.Description
	case *log.EventEntryAdded:
		// which reports each status from 400
		if e.Entry.Level == log.EntryLevelError && e.Entry.Source != log.EntrySourceNetwork {
			problem = e.Entry.Text
		}
	}
	if problem != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.problems = append(b.problems, problem)
	}
}

// Calm fails the test if a page has done what it should not.
func (b *Browser) Calm() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.problems {
		b.t.Error(p)
	}
	b.problems = nil
}

// run does something on the page, and fails the test if it cannot.
func run[T any](b *Browser, what string, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, stepMax)
	defer cancel()
	v, err := chromedp.Run(ctx, action)
	if err != nil {
		b.t.Fatalf("%s: %v; the page says:\n%s", what, err, b.Text())
	}
	return v
}

// Text returns the address and the text of the page.
func (b *Browser) Text() string {
	ctx, cancel := context.WithTimeout(b.ctx, 10*time.Second)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string](`location.href + "\n" + document.body.innerText`))
	if err != nil {
		return err.Error()
	}
	return text
}

// Go opens a page.
func (b *Browser) Go(address string) {
	b.t.Helper()
	run(b, "open "+address, chromedp.Navigate(address))
}

// SetCookie gives the browser a cookie for the server.
func (b *Browser) SetCookie(name, value string) {
	b.t.Helper()
	run(b, "set cookie "+name, call(network.SetCookie, network.SetCookieParams{Name: name, Value: value,
		URL: "https://" + b.host, Path: "/", Secure: new(true)}))
}

// Await waits until the page says something.
func (b *Browser) Await(text string) {
	b.t.Helper()
	for end := time.Now().Add(stepMax); !strings.Contains(b.Text(), text); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			b.t.Fatalf("the page does not say %q:\n%s", text, b.Text())
		}
	}
}

// Pick clicks on the first link or choice whose text begins with a text.
func (b *Browser) Pick(text string) {
	b.t.Helper()
	run(b, "pick "+text,
		chromedp.Click(fmt.Sprintf("(//main//*[self::a or self::label][starts-with(normalize-space(), %q)] | "+
			"//dialog//label[starts-with(normalize-space(), %[1]q)])[1]", text)))
}

// Click clicks on the button or link with a text: in the dialog, if one is open.
func (b *Browser) Click(text string) {
	b.t.Helper()
	run(b, "click on "+text, clickOn(text))
}

func clickOn(text string) chromedp.Action[chromedp.Void] {
	return chromedp.Click(fmt.Sprintf(
		"(//dialog | //body[not(dialog)])//*[self::a or self::button or self::summary][normalize-space()=%q]", text))
}

// Follow clicks on a link, and waits until its page has loaded. Use it where the old page already says what you await,
// as a menu does. Chromium may never answer for a picture of a page that it is leaving.
func (b *Browser) Follow(text string) {
	b.t.Helper()
	run(b, "follow "+text, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.RunResponse(ctx, clickOn(text))
		return err
	}))
}

// Type types into the field with an ID.
func (b *Browser) Type(id, text string) {
	b.t.Helper()
	run(b, "type into "+id, chromedp.SendKeys(chromedp.CSS("#"+id), text))
}

// Choose gives a file or a directory to the field with an ID.
func (b *Browser) Choose(id, path string) {
	b.t.Helper()
	run(b, "choose "+path, chromedp.SetUploadFiles(chromedp.CSS("#"+id), []string{path}))
	for end := time.Now().Add(stepMax); b.Eval("document.getElementById('"+id+"').files.length") == "0"; {
		time.Sleep(50 * time.Millisecond)
		if time.Now().After(end) { // the browser lists a directory by and by
			b.t.Fatalf("%s has no files", path)
		}
	}
}

// Submit clicks on the first button of the form of an action.
func (b *Browser) Submit() {
	b.t.Helper()
	run(b, "send the form", chromedp.Click(chromedp.CSS(".ask .buttons button:first-child")))
}

// Press presses a key for each character, for whatever has the focus.
func (b *Browser) Press(keys string) {
	b.t.Helper()
	for _, key := range keys {
		event := input.DispatchKeyEventParams{Type: input.DispatchKeyEventTypeKeyDown, Key: string(key), Text: string(key)}
		if key == '\r' {
			event.Key, event.WindowsVirtualKeyCode = "Enter", 13
		}
		run(b, "press "+event.Key, call(input.DispatchKeyEvent, event))
		event.Type, event.Text = input.DispatchKeyEventTypeKeyUp, ""
		run(b, "release "+event.Key, call(input.DispatchKeyEvent, event))
	}
}

// Eval returns the value of an expression, and waits for it if it is a promise.
func (b *Browser) Eval(expression string) string {
	b.t.Helper()
	return run(b, expression, chromedp.Evaluate[string]("Promise.resolve("+expression+").then(String)",
		chromedp.EvalAwaitPromise))
}

// Look sets the width of the window and the theme.
func (b *Browser) Look(width int64, dark bool) {
	b.t.Helper()
	theme := "light"
	if dark {
		theme = "dark"
	}
	run(b, "set the size", call(emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width,
		Height: 900, DeviceScaleFactor: 1, Mobile: width < 500}))
	run(b, "set the theme", call(emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: theme}, {Name: "prefers-reduced-motion", Value: "reduce"},
		}}))
}

// Picture writes a picture of the whole page.
func (b *Browser) Picture(file string) {
	b.t.Helper()
	if err := os.WriteFile(file, run(b, "take a picture", chromedp.FullScreenshot(100)), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// Window returns a PNG of what a window of this size shows of the page.
func (b *Browser) Window(width, height int64) []byte {
	b.t.Helper()
	run(b, "set the size", call(emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width,
		Height: height, DeviceScaleFactor: 1}))
	return run(b, "take a picture", chromedp.CaptureScreenshot())
}

// auditor is the package of npm that checks the accessibility of pages.
const auditor = "axe-core@4.14.2"

// Audit checks the accessibility of the page as it is now, with everything that axe-core knows of WCAG 2.2 AA. It also
// checks that the page Fits. The log of the test has what axe-core cannot decide.
func (b *Browser) Audit(name string) {
	b.t.Helper()
	b.Fits(name)
	b.t.Run("audit of "+name, func(t *testing.T) {
		script, err := os.ReadFile(need.Npm(t, auditor) + "/node_modules/axe-core/axe.min.js")
		if err != nil {
			t.Fatal(err)
		}
		type violation struct {
			ID    string `json:"id"`
			Help  string `json:"help"`
			Open  bool   `json:"open"` // axe-core cannot decide it
			Nodes []struct {
				Target         []any  `json:"target"`
				FailureSummary string `json:"failureSummary"`
			} `json:"nodes"`
		}
		if b.Eval("typeof axe") == "undefined" { // or an audit of the same page has loaded it
			run(b, "load axe-core", chromedp.Evaluate[int](string(script)+";0"))
		}
		found := run(b, "check "+name, chromedp.Evaluate[[]violation](`axe.run(document, {
			runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"],
			rules: {"target-size": {enabled: true}},
			resultTypes: ["violations", "incomplete"],
		}).then(r => [...r.violations, ...r.incomplete].map((v, i) => ({id: v.id, help: v.help, open: i >= r.violations.length,
			nodes: v.nodes.map(n => ({target: n.target, failureSummary: n.failureSummary}))})))`, chromedp.EvalAwaitPromise))
		for _, v := range found {
			say := t.Errorf
			if v.Open {
				say = t.Logf // for people to look at
			}
			for _, n := range v.Nodes[:min(len(v.Nodes), 4)] {
				say("%s: %s\n%v\n%s", v.ID, v.Help, n.Target, strings.TrimSpace(n.FailureSummary))
			}
		}
	})
}

// misfits finds what is wider than the window, and words that are broken between lines. IDs, addresses and log lines
// may have to be.
const misfits = `(() => {
	const w = document.documentElement.clientWidth, found = [];
	if (document.documentElement.scrollWidth > w) found.push("the page is wider than the window",
		...[...document.querySelectorAll("main *")].filter(e => e.getBoundingClientRect().right > w + 1).slice(0, 4)
			.map(e => e.outerHTML.slice(0, 120)));
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = new Range();
	for (let text; text = texts.nextNode();) {
		if (text.parentElement.closest("pre, .lines, .unseen, #terminal, .values")) continue;
		for (const word of text.data.matchAll(/(?<=^|\s)[\p{L}.,:]{2,24}(?=\s|$)/gu)) {
			range.setStart(text, word.index);
			range.setEnd(text, word.index + word[0].length);
			const lines = [...range.getClientRects()].filter(r => r.width > 0);
			if (lines.some(r => r.top > lines[0].top + 5)) found.push("a word is broken: " + word[0]);
		}
	}
	return [...new Set(found)].join("\n");
})()`

// Fits fails the test if the page is wider than the window, or breaks a word.
func (b *Browser) Fits(name string) {
	b.t.Helper()
	if found := b.Eval(misfits); found != "" {
		b.t.Errorf("%s: %s", name, found)
	}
}
