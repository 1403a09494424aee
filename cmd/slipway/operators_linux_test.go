package main

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/need"
)

// TestDrainAsks: on a terminal, a drain asks for confirmation. Without a yes, nothing changes.
func TestDrainAsks(t *testing.T) {
	c := newCLI(t)
	c.must("deploy", c.app("hello", "web"))
	c.agent.join("n2", 8*api.GiB)
	for answer, want := range map[string]int{"n\n": shell.ExitFailure, "\n": shell.ExitFailure, "\x04": shell.ExitFailure, "": shell.ExitInterrupted} {
		tty := newTerminal(t, 24, 120)
		j := c.start(tty.tty, tty.tty, "nodes", "drain", "n1")
		tty.screen.await(t, "Drain node node1? [y/N] ")
		if answer == "" {
			j.cancel()
		}
		tty.keys(answer)
		if code := j.end(t); code != want {
			t.Errorf("%q: exit code %d\n%s", answer, code, tty.screen.String())
		}
		if n, _ := c.store.View().Node("n1"); n.Draining {
			t.Fatalf("%q: the node drains", answer)
		}
		tty.keys("\n") // ends the read that still waits
	}
	tty := newTerminal(t, 24, 120)
	j := c.start(tty.tty, tty.tty, "nodes", "drain", "n1")
	tty.screen.await(t, "Drain node node1? [y/N] ")
	tty.keys("y\n")
	tty.screen.await(t, "is drained")
	if code := j.end(t); code != 0 {
		t.Errorf("exit code %d\n%s", code, tty.screen.String())
	}
}

// TestDrainGoesOn: a drain continues when its command is interrupted, and the command says so. Another command can
// cancel it.
func TestDrainGoesOn(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.must("deploy", c.app("hello", "web"))
	for _, off := range []bool{false, true} {
		j := c.start(strings.NewReader(""), nil, "nodes", "drain", "n1", "--yes")
		j.out.await(t, "Waiting: hello/web ")
		want := shell.ExitInterrupted
		if off {
			c.must("nodes", "undrain", "n1")
			want = shell.ExitConflict
		} else {
			j.cancel()
		}
		text := map[bool]string{false: "The drain continues; follow it with: slipway nodes drain n1", true: "the drain of node node1 was cancelled"}[off]
		if code := j.end(t); code != want || !strings.Contains(j.out.String(), text) {
			t.Errorf("exit code %d, want %d\n%s", code, want, j.out.String())
		}
		if n, _ := c.store.View().Node("n1"); n.Draining == off {
			t.Errorf("the node drains: %v", n.Draining)
		}
	}
	c.must("nodes", "drain", "n1", "--yes", "--no-wait")
	j := c.start(strings.NewReader(""), nil, "nodes", "drain", "n1")
	j.out.await(t, "1 node is draining")
	c.agent.join("n2", 8*api.GiB)
	if code := j.end(t); code != 0 {
		t.Errorf("exit code %d\n%s", code, j.out.String())
	}
}

// TestReasons: a reason is one line of limited length, without control characters.
func TestReasons(t *testing.T) {
	c := newCLI(t)
	for _, reason := range []string{"two\nlines", "\x1b[2J", strings.Repeat("x", api.ReasonMax+1), "\xff"} {
		if r := c.run("apps", "create", "hello", "--reason", reason); r.code != shell.ExitUsage || len(r.err) > 300 {
			t.Errorf("reason %.20q: exit code %d %s", reason, r.code, r.err)
		}
	}
	long := strings.Repeat("é", api.ReasonMax/2)
	c.must("apps", "create", "hello", "--reason", long)
	if out := c.must("events", "-a", "hello", "--last", "1"); !strings.Contains(out, "because: "+long) {
		t.Errorf("%s", out)
	}
}

// TestEventsSayThatTheyWait, and how to see the past ones.
func TestEventsSayThatTheyWait(t *testing.T) {
	c := newCLI(t)
	j := c.start(strings.NewReader(""), nil, "events", "--all")
	j.out.await(t, "Waiting for new events. For past ones: slipway events --last")
	j.cancel()
	j.end(t)
}

// TestEventsGoOn: new events follow the past ones without a gap and without a repetition.
func TestEventsGoOn(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	c.must("apps", "lock", "hello", "--reason", "before")
	j := c.start(strings.NewReader(""), nil, "events", "-a", "hello", "--last", "1", "--follow")
	j.out.await(t, "because: before")
	const n = 20
	for i := range n {
		c.must("apps", []string{"unlock", "lock"}[i%2], "hello", "--reason", fmt.Sprintf("change %02d", i))
	}
	j.out.await(t, fmt.Sprintf("change %02d", n-1))
	j.cancel()
	if code := j.end(t); code != shell.ExitInterrupted {
		t.Errorf("exit code %d", code)
	}
	got := strings.Split(strings.TrimSpace(j.out.String()), "\n")
	if len(got) != n+1 {
		t.Fatalf("%d lines:\n%s", len(got), j.out.String())
	}
	for i, line := range got[1:] {
		if !strings.HasSuffix(line, fmt.Sprintf("because: change %02d", i)) {
			t.Errorf("line %d is %q", i, line)
		}
	}
}
