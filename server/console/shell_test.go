package console

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"slipway/e2e/await"
	"slipway/e2e/browser"
	"slipway/e2e/need"
)

func waitFor(t *testing.T, what string, is func() bool) {
	t.Helper()
	await.For(t, what, 2*time.Minute, func() (string, bool) { return "", is() })
}

// TestXterm: the files of xterm are those of the version that DESIGN.md names.
func TestXterm(t *testing.T) {
	a := New(Config{Log: slog.New(slog.DiscardHandler)}).assets
	for name, want := range map[string]string{"xterm.js": "b336ec65a086", "xterm.css": "854a7c0fb70e", "xterm.txt": "b569f629d00f"} {
		sum := sha256.Sum256(a.plain[name])
		if got := hex.EncodeToString(sum[:6]); got != want {
			t.Errorf("%s has the digest %s, want %s", name, got, want)
		}
	}
}

// TestTerminal uses a shell as people do.
func TestTerminal(t *testing.T) {
	need.Time(t)
	f := &fakeRack{now: time.Now()}
	server := httptest.NewUnstartedServer(New(Config{Conn: serveRack(t, f), Now: time.Now,
		Log: slog.New(slog.DiscardHandler)}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.CloseClientConnections()
	b := browser.Open(t, server.URL)
	_, port, _ := strings.Cut(strings.TrimPrefix(server.URL, "https://"), ":")
	b.SetCookie("__Host-slipway-"+port, "pass")
	b.Look(1024, false)
	b.Go(server.URL + Path + "apps/shop/processes/pqckiqeowoa/shell")
	b.Await("app@web")
	if n := b.Eval(`document.querySelectorAll(".xterm-cursor").length`); n != "1" {
		t.Errorf("%s cursors are seen", n)
	}
	const leave = `document.activeElement.dispatchEvent(new KeyboardEvent("keydown",
		{key: "Enter", keyCode: 13, ctrlKey: true, shiftKey: true, bubbles: true, cancelable: true}))`
	if at := b.Eval(`(` + leave + `, document.activeElement.id)`); at != "shell-reader" {
		t.Errorf("the keys that leave the terminal lead to %q", at)
	}
	b.Eval(`document.querySelector(".xterm-helper-textarea").focus()`)
	b.Press("naïve €\r")
	b.Await("naïve €")
	b.Look(700, false)
	waitFor(t, "the new size", func() bool {
		size, _ := f.size.Load().(string)
		return strings.HasPrefix(size, "7")
	})

	// All output arrives, in the pace of the browser.
	b.Press("flood 3000000\rafter\r")
	b.Await("after")
	if text := b.Text(); strings.Contains(text, "\ufffd") || !strings.Contains(text, "ééé") {
		t.Errorf("characters are broken:\n%s", text)
	}
	b.Press("exit 3\r")
	b.Await("The shell exited with code 3.")
	b.Audit("ended shell")
	b.Click("New shell")
	waitFor(t, "a new shell", func() bool { return f.entered.Load() == 1 })
	b.Press("revoke\r")
	b.Await("The token was revoked.")
	b.Click("Sign in")
	b.Await("app@web")
	b.Go(server.URL + Path)
	waitFor(t, "the end of the shell", func() bool { return f.entered.Load() == 0 })
}

// enter opens a shell without a browser.
func (s *site) enter(t *testing.T, process, secret, origin string) (*websocket.Conn, error) {
	t.Helper()
	_, port, _ := strings.Cut(strings.TrimPrefix(s.URL, "https://"), ":")
	conn, answer, err := websocket.Dial(t.Context(), s.URL+Path+"apps/shop/processes/"+process+"/terminal?rows=24&cols=80",
		&websocket.DialOptions{HTTPClient: s.Client(), HTTPHeader: http.Header{"Origin": {origin},
			"Cookie": {"__Host-slipway-" + port + "=" + secret}}})
	if err != nil {
		if answer == nil || answer.StatusCode != http.StatusForbidden {
			t.Fatalf("dial: %v", err)
		}
		return nil, err
	}
	conn.SetReadLimit(1 << 20)
	t.Cleanup(func() { conn.CloseNow() })
	return conn, nil
}

// told reads until a shell has ended, and returns its output and its end.
func told(t *testing.T, conn *websocket.Conn) (output string, end ending) {
	t.Helper()
	for {
		kind, message, err := conn.Read(t.Context())
		if err != nil {
			t.Fatalf("after %q: %v", output, err)
		}
		if kind == websocket.MessageText {
			if err := json.Unmarshal(message, &end); err != nil {
				t.Fatal(err)
			}
			return output, end
		}
		output += string(message)
	}
}

// TestWhoMayEnter: only those who may run commands get a shell, and only from pages of the console.
func TestWhoMayEnter(t *testing.T) {
	need.Race(t)
	s := newSite(t)
	for secret, want := range map[string]string{"viewer": "may not run commands", "stranger": "token is not known"} {
		conn, err := s.enter(t, "pqckiqeowoa", secret, s.URL)
		if err != nil {
			t.Fatal(err)
		}
		if output, end := told(t, conn); output != "" || !end.Denied || !strings.Contains(end.Says, want) {
			t.Errorf("%s sees %q, %+v", secret, output, end)
		}
	}
	if _, err := s.enter(t, "pqckiqeowoa", "pass", "https://shop.apps.example.com"); err == nil {
		t.Error("a page of an app opens a shell")
	}
	s.rack.viewer = true
	if _, body := s.get(t, "apps/shop"); strings.Contains(body, "/shell") {
		t.Error("a viewer is offered a shell")
	}
	if code, body := s.get(t, "apps/shop/processes/pqckiqeowoa/shell"); code != http.StatusForbidden ||
		!strings.Contains(body, "may not run commands") {
		t.Errorf("a viewer gets %d:\n%s", code, body)
	}
	if n := s.rack.shells.Load(); n != 0 {
		t.Errorf("%d shells were opened", n)
	}
}

// TestShellsEnd: a shell says how it has ended, and ends with its tab.
func TestShellsEnd(t *testing.T) {
	need.Race(t)
	s := newSite(t)
	for _, c := range []struct {
		process, typed string
		want           ending
	}{
		{"pqckiqeowoa", "exit 0\r", ending{Says: "The shell exited with code 0."}},
		{"pmoqgxmvayv", "", ending{Says: "This process's image has no shell. You can copy its files to your computer: " +
			"slipway ps cp pmoqgxmvayv:/PATH . -a shop. To get a shell here, use a base image that includes one."}},
		{"pendedended", "exit 137\r", ending{Says: "Process pendedended exited with code 137.",
			Next: "/console/apps/shop/processes/pqckiqeowoa/shell"}},
		{"pqckiqeowoa", strings.Repeat("x", 700_000), ending{Says: "The command is not reading what you typed or pasted."}},
	} {
		conn, err := s.enter(t, c.process, "pass", s.URL)
		if err != nil {
			t.Fatal(err)
		}
		if len(c.typed) > 100 {
			write(t, conn, "sleep\r")
			write(t, conn, c.typed)
			write(t, conn, c.typed)
		}
		write(t, conn, c.typed)
		if _, end := told(t, conn); end != c.want {
			t.Errorf("%s ends with %+v, want %+v", c.process, end, c.want)
		}
	}
	conn, err := s.enter(t, "pqckiqeowoa", "pass", s.URL)
	if err != nil {
		t.Fatal(err)
	}
	write(t, conn, "sleep\r")
	waitFor(t, "the shell", func() bool { return s.rack.entered.Load() == 1 })
	conn.CloseNow()
	waitFor(t, "the end of the shell", func() bool { return s.rack.entered.Load() == 0 })
}

func write(t *testing.T, conn *websocket.Conn, text string) {
	t.Helper()
	if err := conn.Write(t.Context(), websocket.MessageBinary, []byte(text)); err != nil && len(text) < 100 {
		t.Fatal(err)
	}
}

// TestSlowBrowsers: a command waits for a browser that does not show its output, so that it fills no memory.
func TestSlowBrowsers(t *testing.T) {
	need.Race(t)
	s := newSite(t)
	conn, err := s.enter(t, "pqckiqeowoa", "pass", s.URL)
	if err != nil {
		t.Fatal(err)
	}
	const size = 16 << 20
	write(t, conn, fmt.Sprintf("flood %d\r", size))
	got := 0
	read := func(ctx context.Context) bool {
		_, message, err := conn.Read(ctx)
		got += len(message)
		return err == nil
	}
	for got < aheadMax {
		read(t.Context())
	}
	var before int64 = -1
	waitFor(t, "the command waits", func() bool {
		now := s.rack.sent.Load()
		still := now == before
		before = now
		time.Sleep(200 * time.Millisecond) // in which a command that does not wait writes more
		return still
	})
	if before > size/4 {
		t.Errorf("the command has written %d bytes, and the browser has shown nothing", before)
	}
	for told := 0; got < size; {
		if err := conn.Write(t.Context(), websocket.MessageText, fmt.Appendf(nil, `{"seen":%d}`, got-told)); err != nil {
			t.Fatal(err)
		}
		told = got
		if !read(t.Context()) {
			t.Fatalf("the output ends after %d bytes", got)
		}
	}
}
