package rack

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"slipway/api"
)

func logsFollowDeploys(t *testing.T, r *rack) {
	r.Must("deploy", r.source("follow", 1, ""), "-a", "follow")
	out, stop := r.background("logs", "-a", "follow")
	r.Await("line of the first copy", 20*time.Second, func() (string, bool) {
		return out.String(), strings.Contains(out.String(), "starting one")
	})
	for i := range 3 {
		version := fmt.Sprintf("v%d", i)
		r.Must("env", "set", "VERSION="+version, "--promote", "-a", "follow")
		r.ask("follow", "/say?text=hello-from-"+version)
		r.Await("lines of "+version, 20*time.Second, func() (string, bool) {
			text := out.String()
			return text, strings.Contains(text, "starting "+version) && strings.Contains(text, "hello-from-"+version)
		})
	}
	r.Must("restart", "-a", "follow")
	r.Await("lines of the restarted copy", 20*time.Second, func() (string, bool) {
		return out.String(), strings.Count(out.String(), "starting v2\n") == 2
	})
	stop(syscall.SIGINT)
	if n := strings.Count(out.String(), "hello-from-"); n != 3 {
		t.Errorf("%d lines instead of 3:\n%s", n, out)
	}
	// The nodes also search in the lines of copies that are gone.
	found := r.Must("logs", "-a", "follow", "--since", "1h", "--no-follow", "--filter", "HELLO-from-v[01]$", "--regexp", "--ignore-case")
	if strings.Count(found, "\n") != 2 || strings.Index(found, "from-v0") > strings.Index(found, "from-v1") {
		t.Errorf("a search has found %q", found)
	}
}

func toolsReachProcesses(t *testing.T, r *rack) {
	src := r.source("tools", 1, "")
	r.Must("deploy", src, "-a", "tools")
	id := string(r.live("tools")[0].ID)
	if out := r.Must("exec", id, "-a", "tools", "--", "/testapp", "env", "VERSION"); out != "one\n" {
		t.Errorf("exec printed %q", out)
	}
	big := strings.Repeat("0123456789abcdef", 1<<16)
	if out := r.In(big).Must("exec", "web", "-a", "tools", "--", "/testapp", "copy"); out != big {
		t.Errorf("1 MiB through exec came back as %d bytes", len(out))
	}
	for _, want := range []int{0, 7, 255} {
		if out, code := r.Slipway("exec", "web", "-a", "tools", "--", "/testapp", "exit", fmt.Sprint(want)); code != want {
			t.Errorf("exec of a command that ends with %d: %d\n%s", want, code, out)
		}
	}
	if out, code := r.Slipway("exec", "web", "-a", "tools", "--", "/nothing"); code == 0 || !strings.Contains(out, "/nothing") {
		t.Errorf("exec of a command that is not there: %d\n%s", code, out)
	}

	file, back := filepath.Join(src, "big"), filepath.Join(src, "back")
	writeFile(t, file, big)
	r.Must("cp", file, "web:/copied", "-a", "tools")
	r.Must("cp", id+":/copied", back, "-a", "tools")
	if readFile(t, back) != big {
		t.Error("a file is not the same after the way there and back")
	}
	if out := r.Must("exec", id, "-a", "tools", "--", "/testapp", "read", "/copied"); out != big {
		t.Errorf("the copied file has %d bytes in the process", len(out))
	}
	tree := filepath.Join(src, "tree")
	if err := os.MkdirAll(tree+"/a/b", 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, tree+"/a/b/c", "deep")
	r.Must("cp", tree, "web:/put/", "-a", "tools")
	r.Must("cp", "web:/put/tree", src+"/got", "-a", "tools")
	if got := readFile(t, src+"/got/a/b/c"); got != "deep" {
		t.Errorf("a directory came back with %q", got)
	}
	if out, code := r.Slipway("cp", "web:/nothing", back, "-a", "tools"); code == 0 || !strings.Contains(out, "/nothing") {
		t.Errorf("cp of a file that is not there: %d\n%s", code, out)
	}
}

// portsAreReached goes to a port from this machine by the CLI, which asks for it by gRPC.
func portsAreReached(t *testing.T, r *rack) {
	r.Must("deploy", r.source("ports", 1, ""), "-a", "ports")
	id := string(r.live("ports")[0].ID)
	out, stop := r.background("proxy", "0:web:3000", "0:"+id+":3000", "0:web.ports:3001", "-a", "ports")
	var local []string
	r.Await("local ports", 20*time.Second, func() (string, bool) {
		local = nil
		for _, m := range regexp.MustCompile(`(?m)^Forwarding (\S+) to \S+$`).FindAllStringSubmatch(out.String(), -1) {
			local = append(local, m[1])
		}
		return out.String(), len(local) == 3
	})
	for _, addr := range local[:2] {
		for range 3 {
			if err := echoThrough(t, addr); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
	}
	if resp, err := r.client().Get("http://" + local[2]); err == nil {
		resp.Body.Close()
		t.Error("a port that nobody listens on answered")
	}
	r.Await("word of a port that nobody listens on", 20*time.Second, func() (string, bool) {
		return out.String(), strings.Contains(out.String(), "web.ports:3001: process "+id+" does not accept connections to port 3001")
	})
	stop(syscall.SIGINT)
	for _, args := range [][]string{{"proxy", "wbe:3000"}, {"proxy", "web"}, {"proxy", "web:0"}, {"proxy", "web:99999"}, {"proxy", ":3000"}, {"proxy", "web.UP:3000"}} {
		if said, code := r.Slipway(append(args, "-a", "ports")...); code == 0 || !strings.Contains(said, "Error") && !strings.Contains(said, "ERROR") {
			t.Errorf("%q: %d %s", args, code, said)
		}
	}
}

// echoThrough sends a megabyte to a process and compares what comes back.
func echoThrough(t *testing.T, addr string) error {
	conn, _, err := websocket.Dial(t.Context(), "ws://"+addr+"/echo", nil)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	for i := range 64 {
		text := strings.Repeat(fmt.Sprintf("%016d", i), 1<<10)
		if err := conn.Write(t.Context(), websocket.MessageText, []byte(text)); err != nil {
			return err
		}
		if _, back, err := conn.Read(t.Context()); err != nil || string(back) != text {
			return fmt.Errorf("%d bytes came back: %w", len(back), err)
		}
	}
	return conn.Close(websocket.StatusNormalClosure, "")
}

func runsPassOnTheirEnd(t *testing.T, r *rack) {
	r.Must("deploy", r.source("runs", 1, ""), "-a", "runs")
	for _, want := range []int{0, 7, 255} {
		if out, code := r.Slipway("run", "web", "-a", "runs", "--", "exit", fmt.Sprint(want)); code != want {
			t.Errorf("run of a command that ends with %d: %d\n%s", want, code, out)
		}
	}
	if out := r.In("to and fro").Must("run", "web", "-a", "runs", "--", "copy"); !strings.Contains(out, "to and fro") {
		t.Errorf("run printed %q", out)
	}
	// The newest release is not promoted; only the run sees its variables.
	r.Must("env", "set", "VERSION=unpromoted", "-a", "runs")
	newest := document[[]api.ReleaseInfo](r, "releases", "-a", "runs", "--json")[0].ID
	if out := r.Must("run", "web", "--release", string(newest), "-a", "runs", "--", "env", "VERSION"); !strings.Contains(out, "unpromoted") {
		t.Errorf("run --release printed %q", out)
	}
	if out := r.Must("run", "web", "-a", "runs", "--", "env", "VERSION"); !strings.Contains(out, "one") {
		t.Errorf("run printed %q", out)
	}

	id := string(document[api.ProcessInfo](r, "run", "web", "--detach", "--json", "-a", "runs", "--", "count", "100").ID)
	r.Await("end of the detached run", 20*time.Second, func() (string, bool) {
		out := r.Must("ps", "info", id, "-a", "runs")
		return out, strings.Contains(out, "Exit code  0")
	})
	if out := r.Must("logs", "--no-follow", "--process", id, "-a", "runs"); !strings.Contains(out, "count 99\n") {
		t.Errorf("logs of the detached run:\n%s", out)
	}
	id = string(document[api.ProcessInfo](r, "run", "web", "--detach", "--json", "-a", "runs", "--", "wait").ID)
	r.Await("start of the second", 20*time.Second, func() (string, bool) {
		out := r.Must("logs", "--no-follow", "--process", id, "-a", "runs")
		return out, strings.Contains(out, "waiting")
	})
	r.Must("ps", "stop", id, "-a", "runs")
	r.Await("end of the second", 20*time.Second, func() (string, bool) {
		out := r.Must("ps", "info", id, "-a", "runs")
		return out, strings.Contains(out, "stopped")
	})
	if n := len(r.live("runs")); n != 1 {
		t.Errorf("%d processes run, not the service's copy alone:\n%s", n, r.Must("ps", "-a", "runs"))
	}
}

func envIsEdited(t *testing.T, r *rack) {
	src := r.source("edit", 1, "")
	r.Must("deploy", src, "-a", "edit")
	r.Must("env", "set", "MODE=keep", "-a", "edit")
	editor := filepath.Join(src, "editor")
	if err := os.WriteFile(editor, []byte("#!/bin/sh\nprintf 'VERSION=edited\\n' >>\"$1\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := r.CLI(t.Context(), "env", "edit", "--promote", "-a", "edit")
	cmd.Env = append(cmd.Env, "VISUAL=", "EDITOR="+editor)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("env edit: %v\n%s", err, out)
	}
	if got := r.get("edit"); got != "edited GET 0\n" {
		t.Errorf("the app answers %q", got)
	}
	contains(t, "env", r.Must("env", "-a", "edit"), "MODE=keep", "VERSION=edited")
}

func restartReplaces(t *testing.T, r *rack) {
	r.Must("deploy", r.source("restart", 2, "    drain: 2\n"), "-a", "restart")
	old := map[api.ProcessID]bool{}
	for _, p := range r.live("restart") {
		old[p.ID] = true
	}
	l := r.load("restart", 10)
	r.Must("restart", "web", "-a", "restart")
	r.awaits("two new copies", 30*time.Second, func() (string, bool) {
		live := r.live("restart")
		fresh := 0
		for _, p := range live {
			if p.Ready && !old[p.ID] {
				fresh++
			}
		}
		return ids(live), fresh == 2 && len(live) == 2
	}, "ps", "--all", "-a", "restart")
	l.end(t)
}

func deleteLeavesNothing(t *testing.T, r *rack) {
	const volume = "    volumes:\n      - /data\n    deployment: {overlap: true}\n"
	r.Must("deploy", r.source("gone", 2, volume), "-a", "gone")
	id := r.live("gone")[0].ID
	kept := filepath.Join(t.TempDir(), "kept")
	if err := os.WriteFile(kept, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	r.Must("cp", kept, "web:/data/kept", "-a", "gone")
	if out, code := r.Slipway("apps", "delete", "gonne"); code != 4 || !strings.Contains(out, `did you mean "gone"`) {
		t.Errorf("deleting an app that is not there: %d\n%s", code, out)
	}
	r.Must("apps", "lock", "gone")
	if out, code := r.Slipway("apps", "delete", "gone"); code == 0 || !strings.Contains(out, "unlock") {
		t.Errorf("deleting a locked app: %d\n%s", code, out)
	}
	r.Must("apps", "unlock", "gone")
	if out := r.Must("apps", "delete", "gone"); !strings.Contains(out, "volume data of web") || !strings.Contains(out, "slipway apps undelete gone.") {
		t.Errorf("what goes, and how it comes back:\n%s", out)
	}
	if out := r.Must("apps"); strings.Contains(out, "gone") {
		t.Errorf("apps:\n%s", out)
	}
	if got := r.get("gone"); strings.Contains(got, "GET") {
		t.Errorf("the app answers %q", got)
	}
	r.Await("end of everything the app had on the node", 30*time.Second, func() (string, bool) {
		left := r.traces(id)
		return left, left == ""
	})
	// The name is free, and what comes has nothing of the old app.
	r.Must("apps", "create", "gone")
	for _, list := range []string{"releases", "builds", "ps", "services"} {
		if out := r.Must(list, "-a", "gone", "--json"); strings.TrimSpace(out) != "[]" {
			t.Errorf("%s of the new app: %s", list, out)
		}
	}
	r.Must("apps", "delete", "gone")
	r.Must("apps", "undelete", "gone")
	r.Must("cp", "web:/data/kept", kept+".back", "-a", "gone")
	if b, err := os.ReadFile(kept + ".back"); err != nil || string(b) != "precious" {
		t.Errorf("the volume came back with %q, %v", b, err)
	}
}

// traces lists what a node holds of a process, but for its log and its volumes.
func (r *rack) traces(id api.ProcessID) string {
	var b strings.Builder
	for _, file := range globs("/proc/[0-9]*/cmdline") {
		if text, err := os.ReadFile(file); err == nil && strings.Contains(string(text), string(id)) {
			fmt.Fprintf(&b, "process %q\n", text)
		}
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		r.T.Fatal(err)
	}
	for line := range strings.Lines(string(mounts)) {
		if strings.Contains(line, string(id)) {
			b.WriteString("mount " + line)
		}
	}
	for _, pattern := range []string{"/run/slipway/*/*/*" + string(id) + "*", "/sys/fs/cgroup/*/*/*" + string(id) + "*"} {
		for _, path := range globs(pattern) {
			fmt.Fprintln(&b, "path", path)
		}
	}
	return b.String()
}
