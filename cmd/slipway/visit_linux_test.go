package main

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"slipway/cmd/slipway/shell"
	"slipway/raftstore/state"
)

// servePages makes the URLs of all services lead to a server of the test. Its start page lacks its style.
func (c *cli) servePages() *httptest.Server {
	c.t.Helper()
	server := httptest.NewTLSServer(http.FileServerFS(fstest.MapFS{
		"index.html": {Data: []byte(`<link rel=stylesheet href=app.css>`)},
		"sound.html": {Data: []byte(`<script src=app.js></script>`)},
		"app.js":     {},
	}))
	c.t.Cleanup(server.Close)
	rack := c.store.View().Rack()
	rack.Domain, rack.HTTPSPort = "localhost", server.Listener.Addr().(*net.TCPAddr).Port
	r, err := c.store.Propose(c.t.Context(), state.Entry{At: time.Now(), Command: state.ConfigureRack{Rack: rack}})
	if err != nil || r.Err != nil {
		c.t.Fatal(err, r.Err)
	}
	return server
}

const lostStyle = "WARNING: the style /app.css answers 404 Not Found"

func TestVisit(t *testing.T) {
	c := newCLI(t)
	server := c.servePages()
	c.must("deploy", c.app("hello", "web"))
	if out := c.must("visit", "-a", "hello", "/sound.html"); !strings.HasSuffix(out, "/sound.html loads, with 1 file\n") {
		t.Errorf("a sound page: %q", out)
	}
	if r := c.run("visit", "-a", "hello"); r.code != shell.ExitFailure || r.out != "" || !strings.Contains(r.err, lostStyle) {
		t.Errorf("a broken page: %+v", r)
	}
	var doc struct{ Faults []string }
	r := c.run("visit", "-a", "hello", "--json")
	if err := json.Unmarshal([]byte(r.out), &doc); err != nil || r.code != shell.ExitFailure || len(doc.Faults) != 1 {
		t.Errorf("as JSON: %+v, %v", r, err)
	}
	server.Close()
	if r := c.run("visit", "-a", "hello"); r.code != shell.ExitFailure || !strings.Contains(r.err, "does not load from this machine") {
		t.Errorf("out of reach: %+v", r)
	}
}

// TestTheFirstDeploymentEndsWithAVisit: only the first, only on a terminal, and the exit code stays 0.
func TestTheFirstDeploymentEndsWithAVisit(t *testing.T) {
	c := newCLI(t)
	c.servePages()
	dir, tty := c.app("hello", "web"), newTerminal(t, 24, 200)
	for _, args := range [][]string{{"deploy", dir}, {"deploy", dir}, {"apps"}} {
		if code := c.start(tty.tty, tty.tty, args...).end(t); code != 0 {
			t.Fatalf("exit code %d\n%s", code, tty.screen.String())
		}
	}
	tty.screen.await(t, "STATUS")
	if out := tty.screen.String(); strings.Count(out, lostStyle) != 1 {
		t.Errorf("on a terminal:\n%s", out)
	}
	if r := c.run("deploy", c.app("other", "web")); r.code != 0 || strings.Contains(r.out+r.err, lostStyle) {
		t.Errorf("in a pipe: %+v", r)
	}
}
