package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// dial connects to the rack with the Go client, without the CLI.
func (c *cli) dial(who string) *client.Client {
	c.t.Helper()
	rack, err := client.Dial(c.t.Context(), client.Context{Addr: c.addr, CA: string(c.ca.PEM()), Token: c.tokens[who]})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = rack.Close() })
	return rack
}

// strange are names that have a meaning for a shell, a path, a log or a terminal.
var strange = []string{
	"$(id)", ";reboot", "`id`", "../../etc/passwd", "a/b", "a b", "a\nb", "a\x00b", "-rf", "--", "%s%n", "a'b\"c", "\x1b[2J", "раypal",
	"HELLO", "hello ", " hello", ".", "..", "a..b", "0", "é", strings.Repeat("a", 64), strings.Repeat("a", 70000), "hello\r\nX: y", "{{.}}", "*",
}

func TestStrangeNames(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.must("deploy", c.app("hello", "web"))
	before := c.must("apps") + c.must("ps", "-a", "hello") + c.must("releases", "-a", "hello", "--json")
	for _, name := range strange {
		for _, args := range [][]string{
			{"apps", "create", "--", name}, {"apps", "info", "--", name}, {"apps", "delete", "--", name}, {"apps", "lock", "--", name}, {"apps", "cancel", "--", name},
			{"ps", "-a", name}, {"deploy", "-a", name, "--", c.dir + "/hello"}, {"logs", "--no-follow", "-s", name, "-a", "hello"}, {"ps", "-s", name, "-a", "hello"},
			{"ps", "info", "-a", "hello", "--", name}, {"ps", "stop", "-a", "hello", "--", name}, {"releases", "info", "-a", "hello", "--", name},
			{"releases", "promote", "-a", "hello", "--", name}, {"releases", "rollback", "-a", "hello", "--", name}, {"releases", "diff", "-a", "hello", "--", name},
			{"builds", "info", "-a", "hello", "--", name}, {"builds", "logs", "-a", "hello", "--", name}, {"scale", "-a", "hello", "--count", "2", "--", name},
			{"restart", "-a", "hello", "--", name}, {"why", "-a", "hello", "--", name}, {"exec", "-a", "hello", "--", name, "id"}, {"run", "-a", "hello", "--", name, "id"},
			{"env", "get", "-a", "hello", "--", name}, {"env", "unset", "-a", "hello", "--", name}, {"run", "-a", "hello", "--release", name, "--", "web", "id"},
			{"nodes", "info", "--", name}, {"nodes", "drain", "--yes", "--", name}, {"nodes", "cordon", "--", name}, {"nodes", "remove", "--", name},
			{"nodes", "pool", "--", "n1", name}, {"tokens", "delete", "--", name},
			{"context", "use", "--", name}, {"ps", "-r", name}, {"login", "--token", "x", "--", name},
		} {
			r := c.run(args...)
			if r.code == 0 || r.code > shell.ExitUnavailable {
				t.Errorf("slipway %.60q: exit code %d\n%.200s%.300s", args, r.code, r.out, r.err)
			}
			if strings.ContainsAny(r.err, "\x1b\x00\r") || strings.Contains(r.err, "panic") || len(r.err) > 1000 {
				t.Errorf("slipway %.60q: %.300q", args, r.err)
			}
		}
	}
	if after := c.must("apps") + c.must("ps", "-a", "hello") + c.must("releases", "-a", "hello", "--json"); ages(after) != ages(before) {
		t.Errorf("strange names have changed something:\n%s\nwas\n%s", after, before)
	}
}

func ages(text string) string {
	return agoRule.ReplaceAllString(gapRule.ReplaceAllString(text, " "), "AGO")
}

// TestHostileRequests: the rack itself refuses requests that the CLI would never send.
func TestHostileRequests(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	rack, ctx := c.dial("admin"), t.Context()
	for _, name := range append(strange, "A=B", "A\nB", "1A", "", "A$(id)") {
		if name == "HELLO" || name == "a..b" || len(name) == 64 {
			name += " " // otherwise this would be a valid name of a variable
		}
		if _, err := rack.SetEnv(ctx, "hello", client.EnvChange{Set: map[string]string{name: "x"}}); err == nil {
			t.Errorf("environment name %.40q was accepted", name)
		}
		if _, err := rack.CreateApp(ctx, api.AppName(name)); err == nil {
			t.Errorf("app name %.40q was accepted", name)
		}
		if has, err := rack.HasSource(ctx, "hello", name); has || err != nil {
			t.Errorf("source %.40q: %v %v", name, has, err)
		}
		if _, err := rack.CreateBuild(ctx, "hello", client.Build{Source: name, Manifest: "services: {web: {build: .}}"}); err == nil {
			t.Errorf("a build of source %.40q was accepted", name)
		}
	}
	for what, size := range map[string]int{"above the limit of an environment": 128<<10 + 1, "five MiB": 5 << 20, "more than a message": 33 << 20} {
		_, err := rack.SetEnv(ctx, "hello", client.EnvChange{Set: map[string]string{"A": strings.Repeat("x", size)}})
		if api.CodeOf(err) != api.CodeExhausted || strings.Contains(err.Error(), "grpc") || len(err.Error()) > 300 {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, err := rack.SetEnv(ctx, "hello", client.EnvChange{Set: map[string]string{"A": "x\x00y"}}); err == nil {
		t.Error("a NUL in a value was accepted")
	}
	if _, err := rack.SetEnv(ctx, "hello", client.EnvChange{Set: map[string]string{"A": strings.Repeat("x", 128<<10-1)}}); err != nil {
		t.Errorf("an environment of exactly the limit: %v", err)
	}
	if _, err := rack.Run(ctx, "hello", client.Run{Service: "web", Command: []string{strings.Repeat("x", 1<<20)}}); err == nil {
		t.Error("a command of a MiB was accepted")
	}
	if _, err := rack.CreateBuild(ctx, "hello", client.Build{Manifest: "services: {web: {image: a}}", Description: strings.Repeat("x", 1<<20)}); err == nil {
		t.Error("a description of a MiB was accepted")
	}
	releases, err := rack.Releases(ctx, "hello")
	if err != nil || len(releases) != 1 {
		t.Errorf("%d releases, want the one of the value that fits: %v", len(releases), err)
	}
	apps, err := rack.Apps(ctx)
	if err != nil || len(apps) != 1 {
		t.Errorf("apps %v: %v", apps, err)
	}
}

func TestHugeInput(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	for _, size := range []int{200 << 10, 2 << 20, 40 << 20} {
		r := c.input(io.MultiReader(strings.NewReader("A="), io.LimitReader(zeros{}, int64(size))), "env", "set", "-a", "hello")
		if r.code == 0 || !strings.Contains(r.err, "limit is 128 KiB") && !strings.Contains(r.err, "longer than 1 MiB") || len(r.err) > 500 {
			t.Errorf("%d KiB: exit code %d %.300s", size>>10, r.code, r.err)
		}
	}
	if out := c.must("releases", "-a", "hello", "--json"); out != "[]\n" {
		t.Errorf("there are releases: %s", out)
	}
}

// zeros is input without end.
type zeros struct{}

// Read implements io.Reader.
func (zeros) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = '0'
	}
	return len(p), nil
}

// TestBrokenUpload: an upload that is interrupted leaves nothing behind.
func TestBrokenUpload(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	rack := c.dial("admin")
	for what, end := range map[string]func(cancel func()) error{
		"the reader fails": func(func()) error { return errors.New("the disk is gone") },
		"the client dies": func(cancel func()) error {
			cancel()
			return io.ErrUnexpectedEOF
		},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		source := io.MultiReader(io.LimitReader(zeros{}, 3<<20), failing(func() error { return end(cancel) }))
		if digest, err := rack.UploadSource(ctx, "hello", source); err == nil {
			t.Errorf("%s: stored as %s", what, digest)
		}
		cancel()
		left := func() []os.DirEntry {
			uploads, err := os.ReadDir(c.testRack.dir + "/objects/tmp")
			if err != nil {
				t.Fatal(err)
			}
			stored, err := os.ReadDir(c.testRack.dir + "/objects/blobs/sha256")
			if err != nil {
				t.Fatal(err)
			}
			return append(uploads, stored...)
		}
		await.Eventually(t, "end of all after "+what, func() (string, bool) { return fmt.Sprint(left()), len(left()) == 0 })
	}
	if _, err := rack.UploadSource(t.Context(), "hello2", strings.NewReader("x")); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("upload to an app that does not exist: %v", err)
	}
}

// failing is a reader that only fails.
type failing func() error

// Read implements io.Reader.
func (f failing) Read([]byte) (int, error) { return 0, f() }

// TestDeploysAtOnce: of several deployments at the same time, the newest wins, and each command reports how its own one
// ended.
func TestDeploysAtOnce(t *testing.T) {
	c := newCLI(t)
	dir := c.app("hello", "web")
	c.must("deploy", dir)
	const n = 5
	results := make([]result, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { results[i] = c.run("deploy", dir, "-d", fmt.Sprint("deploy ", i)) })
	}
	all.Wait()
	won := 0
	for i, r := range results {
		switch {
		case r.code == 0 && strings.Contains(r.out, " is live (1/1, "):
			won++
		case r.code == shell.ExitRolledBack && strings.Contains(r.err, "superseded: release R"):
		default:
			t.Errorf("deploy %d: exit code %d\n%s%s", i, r.code, r.out, r.err)
		}
	}
	rack := c.dial("admin")
	releases, err := rack.Releases(t.Context(), "hello")
	if err != nil || len(releases) != n+1 || won == 0 {
		t.Fatalf("%d releases, %d commands succeeded: %v", len(releases), won, err)
	}
	app, err := rack.App(t.Context(), "hello")
	if err != nil || app.Release != releases[0].ID {
		t.Errorf("the app runs %s, the newest release is %s: %v", app.Release, releases[0].ID, err)
	}
	deployments, err := rack.Deployments(t.Context(), "hello")
	if err != nil || len(deployments) != n+1 {
		t.Errorf("%d deployments: %v", len(deployments), err)
	}
}

// TestChangesAtOnce: many clients change the environment of an app at the same time, and no change is lost.
func TestChangesAtOnce(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	const n = 10
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if r := c.run("env", "set", "-a", "hello", fmt.Sprintf("V%d=%d", i, i)); r.code != 0 {
				t.Errorf("exit code %d: %s", r.code, r.err)
			}
		})
	}
	all.Wait()
	if env := c.must("env", "-a", "hello"); strings.Count(env, "\n") != n {
		t.Errorf("variables were lost:\n%s", env)
	}
}

// TestEvents: events say who did what, as it happens. A token for one app only gets the events of that app.
func TestEvents(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	c.must("apps", "create", "other")
	one := c.start(strings.NewReader(""), nil, "events", "-a", "hello")
	scoped := c.start(strings.NewReader(""), nil, "events", "--all", "--json", "-r", "scoped")
	await.Eventually(t, "events", func() (string, bool) { // the subscription begins a moment after the command
		c.must("apps", "lock", "other")
		c.must("apps", "lock", "hello")
		c.must("apps", "unlock", "hello")
		a, b := one.out.String(), scoped.out.String()
		return a + b, strings.Contains(a, "\n") && strings.Contains(b, "\n")
	})
	for what, j := range map[string]*job{"-a hello": one, "--all of a token for hello": scoped} {
		j.cancel()
		if code := j.end(t); code != shell.ExitInterrupted {
			t.Errorf("%s: exit code %d", what, code)
		}
		if out := j.out.String(); strings.Contains(out, "other") || !strings.Contains(out, "hello") || !strings.Contains(out, "admin") {
			t.Errorf("%s:\n%s", what, out)
		}
	}
	if r := c.run("events", "-a", "nothing"); r.code != shell.ExitNotFound {
		t.Errorf("exit code %d: %s", r.code, r.err)
	}
}

// TestTextInOldEncodings: text that is not UTF-8 is refused with a clear error, in requests and in files.
func TestTextInOldEncodings(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	rack, ctx := c.dial("admin"), t.Context()
	_, value := rack.SetEnv(ctx, "hello", client.EnvChange{Set: map[string]string{"GREETING": "gr\xfc\xdfe"}})
	_, description := rack.CreateBuild(ctx, "hello", client.Build{Manifest: "services: {web: {image: a}}", Description: "gr\xfcn"})
	for what, err := range map[string]error{"value": value, "description": description} {
		if api.CodeOf(err) != api.CodeInvalid || err.Error() != "a text of the request has a letter in an old encoding; save or type it as UTF-8" {
			t.Errorf("%s: %v", what, err)
		}
	}
	dir := c.write("latin/convox.yml", "services: {web: {image: a, domain: '${HOST}', command: gr\xfcn}}")
	if r := c.run("deploy", dir); r.code != shell.ExitFailure || !strings.Contains(r.err, "line 1: manifest is not valid UTF-8; save the file as UTF-8") {
		t.Errorf("a manifest: exit code %d, %s", r.code, r.err)
	}
}

// TestVerbsOfTheRackNeedNoApp: commands that also work for the whole rack do not use the name of the directory as an
// app, also if no app can have that name.
func TestVerbsOfTheRackNeedNoApp(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	for _, dir := range []string{"/", c.write("My App/file", ""), c.write("Somewhere/file", "")} {
		t.Chdir(dir)
		if out := c.must("events", "--last", "10"); !strings.Contains(out, "hello") {
			t.Errorf("events of the rack, in %s:\n%s", dir, out)
		}
		if out := c.must("ps"); !strings.Contains(out, "APP") {
			t.Errorf("processes of the rack, in %s:\n%s", dir, out)
		}
	}
	if r := c.run("releases"); r.code != shell.ExitNotFound || !strings.Contains(r.err, "somewhere is the name of this directory: name the app with -a") {
		t.Errorf("releases: exit code %d, %s", r.code, r.err)
	}
	if r := c.run("ps", "-a", "gone"); r.code != shell.ExitNotFound || strings.Contains(r.err, "directory") {
		t.Errorf("a name that was typed: exit code %d, %s", r.code, r.err)
	}
}

// TestDeployOfNamesThatAreClose: deploy creates an app with a name that is similar to another one, unless the name was
// typed and may be a typo.
func TestDeployOfNamesThatAreClose(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	c.must("deploy", c.app("hello2", "web"))
	c.must("deploy", c.app("hallo", "web"))
	c.must("deploy", c.app("other", "web"), "-a", "hello-staging")
	if r := c.run("deploy", c.app("other", "web"), "-a", "helo"); r.code != shell.ExitNotFound || !strings.Contains(r.err, "if it is a new app, run: slipway apps create helo") {
		t.Errorf("a slip: exit code %d, %s", r.code, r.err)
	}
}

// TestReleasesRollbackRefusesAnEmptyRelease: that is what a script passes if its variable is not set.
func TestReleasesRollbackRefusesAnEmptyRelease(t *testing.T) {
	r := newCLI(t).run("releases", "rollback", "", "-a", "hello")
	if r.code != shell.ExitUsage || !strings.Contains(r.err, "the release is empty") {
		t.Errorf("exit code %d: %s", r.code, r.err)
	}
}
