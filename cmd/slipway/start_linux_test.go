package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestStartOnATerminal: the last line of the terminal is the state, and the lines above it scroll.
func TestStartOnATerminal(t *testing.T) {
	c := newCLI(t)
	dir := c.app("shop", "web")
	c.write("shop/Dockerfile", "FROM base\nCOPY . /app\n")
	t.Chdir(dir)
	p := newTerminal(t, 24, 60)
	j := c.start(p.tty, p.tty, "start")
	p.screen.await(t, "in step, ")
	if err := os.WriteFile(filepath.Join(dir, "page"), []byte("edited"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.screen.await(t, "page in step after ")
	c.agent.mu.Lock()
	sent := string(c.agent.files["synced"])
	c.agent.mu.Unlock()
	if !strings.Contains(sent, "/app/page") || !strings.Contains(sent, "edited") {
		t.Errorf("the process got %q", sent)
	}
	j.cancel()
	if code := j.end(t); code != 0 {
		t.Errorf("exit code %d", code)
	}
	text := p.screen.String()
	p.screen.await(t, "Ending shop... OK")
	for _, want := range []string{"\x1b[36mbuild   |\x1b[0m ", "\r\x1b[K", "building; Ctrl-C ends shop"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%q", want, text)
		}
	}
}

// TestStartSaysWhenItIsNotInStep: somebody else deploys the app, and later a build of the developer fails.
func TestStartSaysWhenItIsNotInStep(t *testing.T) {
	c := newCLI(t)
	t.Chdir(c.app("shop", "web"))
	c.write("shop/Dockerfile", "FROM base\nCOPY . /app\n")
	p := newTerminal(t, 24, 200)
	j := c.start(p.tty, p.tty, "start")
	p.screen.await(t, "in step, ")
	c.must("env", "set", "A=b", "--promote")
	c.write("shop/page", "edited")
	p.screen.await(t, "page in step after ")
	if text := p.screen.String(); strings.Contains(text, "not in step") {
		t.Errorf("after a change of the environment:\n%q", text)
	}
	c.must("deploy")
	p.screen.await(t, "not in step: web runs release R")
	p.screen.await(t, "which was not built here, and gets no files; run slipway start again")
	j.cancel()
	j.end(t)

	p = newTerminal(t, 24, 200)
	j = c.start(p.tty, p.tty, "start", "--yes")
	p.screen.await(t, "in step, ")
	c.app("shop", "crash")
	p.screen.await(t, "not in step: the last build was not deployed")
	j.cancel()
	j.end(t)
}
