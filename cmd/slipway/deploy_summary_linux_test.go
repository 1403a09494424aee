package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"slipway/cmd/slipway/shell"
	"slipway/e2e/need"
)

// shop writes an app with a web service, a worker, a hook, Postgres and Redis, and returns its directory.
func (c *cli) shop() string {
	c.write("shop/Dockerfile", "FROM base\n")
	return c.write("shop/slipway.yml", `environment: ["*"]
services:
  web:
    build: .
    port: 3000
    scale: {count: 3, cpu: 50}
    resources: [database, redis]
    hooks: {before-promote: bin/migrate}
  worker: {build: ., command: bin/worker, resources: [database, redis], deployment: {watch: 1}}
resources:
  database: {type: postgres}
  redis: {type: redis}
`)
}

// redrawing matches what the CLI sends to overwrite the current line, or some lines above it.
var redrawing = regexp.MustCompile(`\r(?:\x1b\[(\d+)A\x1b\[J)?`)

// onTerminal runs a command on a terminal of 80 by 24, and returns what is left on it afterwards.
func (c *cli) onTerminal(code int, args ...string) (shown string) {
	c.t.Helper()
	const end = "(end of output)"
	env := c.env
	c.env = append(env[:len(env):len(env)], "NO_COLOR=1")
	defer func() { c.env = env }()
	tty := newTerminal(c.t, 24, 80)
	got := c.start(tty.tty, tty.tty, args...).end(c.t)
	fmt.Fprint(tty.tty, end)
	tty.screen.await(c.t, end)
	rest := strings.ReplaceAll(strings.TrimSuffix(tty.screen.String(), end), "\r\n", "\n")
	for at := redrawing.FindStringSubmatchIndex(rest); at != nil; at = redrawing.FindStringSubmatchIndex(rest) {
		lines := strings.Split(shown+rest[:at[0]], "\n")
		up, _ := strconv.Atoi(rest[max(0, at[2]):max(0, at[3])]) // 0 if the cursor stays on its line
		shown, rest = strings.Join(append(lines[:len(lines)-up-1], ""), "\n"), rest[at[1]:]
	}
	shown = strings.ReplaceAll(shown+rest, "\x1b[K", "")
	c.t.Logf("$ slipway %s\n%s", strings.Join(args, " "), shown)
	if got != code {
		c.t.Fatalf("exit code %d, want %d", got, code)
	}
	return shown
}

// rowsOf counts the rows that a text needs on a terminal of 80 columns.
func rowsOf(text string) (rows int) {
	for line := range strings.Lines(text) {
		rows += max(1, (shell.Columns(strings.TrimSuffix(line, "\n"))+79)/80)
	}
	return rows
}

// expect fails the test unless the output matches each pattern. A pattern that begins with "!" must not match.
func (c *cli) expect(out string, patterns ...string) {
	c.t.Helper()
	for _, p := range patterns {
		text, absent := strings.CutPrefix(p, "!")
		if regexp.MustCompile("(?m)"+text).MatchString(out) == absent {
			c.t.Errorf("want %s in:\n%s", p, out)
		}
	}
}

const noIDs = `!\b[RD][A-Z]{10}\b`

func TestADeploymentFitsOnOneScreen(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.servePages()
	dir := c.shop()
	for i, args := range [][]string{
		{"deploy", dir}, {"deploy", dir}, {"env", "set", "A=1", "--promote", "-a", "shop"}, {"rollback", "-a", "shop"},
	} {
		out := c.onTerminal(0, args...)
		if _, afterBuild, built := strings.Cut(out, "Building... "); built {
			out = afterBuild
		}
		if rows := rowsOf(out); rows >= 24 { // the prompt needs one
			t.Errorf("%s takes %d rows", args[0], rows)
		}
		c.expect(out, fmt.Sprintf(`(?s)^Plan for v%d:\n.*^web \(3 copies\): +ready\n.*^web v%[1]d is live \(3/3, .*https://`, i+1),
			`^  (re)?start +worker\b`, noIDs, "!Receipt", "!kept|^  keep ")
		if i > 0 {
			c.expect(out, "!resource-|redis")
		}
	}
	c.expect(c.onTerminal(0, "env", "set", "A=2", "-a", "shop"), "^Release: v5$", noIDs)
	c.expect(c.onTerminal(0, "promote", "--wait=false", "-a", "shop"), `\APlan for v5:\n`, noIDs)
	c.expect(c.onTerminal(0, "deploy", "--attach", "-a", "shop"), `\APlan for v5:\n`, "^worker v5 is live", noIDs)
}

func TestADeploymentThatChangesNothingStillReportsItsResult(t *testing.T) {
	c := newCLI(t)
	c.must("deploy", c.write("mill/slipway.yml", "services: {worker: {image: busybox, deployment: {watch: 1}}}"))
	c.expect(c.onTerminal(0, "env", "set", "A=1", "--promote", "-a", "mill"),
		"^Plan for v2: no changes to services or data$", "^mill v2 is live$", "!worker")
}

func TestScriptsGetThePlanWithTheProgress(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	dir := c.shop()
	c.must("deploy", dir)
	const plan = `^Plan:\n(  .*\n)*  restart +web +image from another build$`
	c.expect(c.must("deploy", dir), plan, `^Promoting R[A-Z]{10}\.\.\. OK, D[A-Z]{10}$`,
		`^resource-redis v2 is live \(1/1, kept\)$`, "!^  keep ")

	r := c.run("deploy", dir, "--id")
	c.expect(r.out, `\AR[A-Z]{10}\n\z`)
	c.expect(r.err, plan)
	for _, args := range [][]string{{"deploy", dir, "--wait=false"}, {"deploy", "--attach", "-a", "shop"}} {
		r := c.run(append(args, "--json")...)
		if r.code != 0 || !json.Valid([]byte(r.out)) || strings.Count(r.err, "Plan:") != 1 {
			t.Errorf("%s: %+v", args, r)
		}
		c.expect(r.err, plan)
	}
}

func TestWhyStatesTheCauseOfAFailedMigrationOnce(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.must("deploy", c.shop())
	c.agent.hooksFail.Store(true)
	out := c.onTerminal(shell.ExitRolledBack, "deploy", c.shop())
	c.expect(out, "already exists", "the deployment of v2 failed: .*before-promote failed.*; v1 is active again", noIDs)

	shown := c.onTerminal(0, "why", "-a", "shop")
	c.expect(shown, "!Receipt", `!\bR[A-Z]{10}\b`)
	for _, out := range []string{shown, c.must("why", "-a", "shop")} {
		c.expect(out, `\Ashop: running, the last deployment has failed\nCause: before-promote failed: exited with code 1\n`,
			"v1 is still the active release", "!ready: ", `!\d/\d ready`, "!slipway why")
		if strings.Count(out, "code 1") != 1 || strings.Count(out, "already exists") != 1 || rowsOf(out) >= 24 {
			t.Errorf("it repeats itself:\n%s", out)
		}
	}
	hook := regexp.MustCompile(`\bp[a-z]{10}\b`).FindString(shown)
	c.expect(c.must("why", hook, "-a", "shop"), "^Cause: exited by itself with code 1$", "!router")
	c.expect(c.must("why", "--json", "-a", "shop"), `"reason": "before-promote failed`, `"receipt"`, `"troubles"`)
}
