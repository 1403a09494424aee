package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// offline runs slipway without a rack.
func offline(t *testing.T, line string) result {
	t.Helper()
	return (&cli{t: t}).run(strings.Fields(line)...)
}

func TestVersionFlag(t *testing.T) {
	for line, want := range map[string]string{
		"--version": "slipway dev\n", "-v": "slipway dev\n", "--version --json": "{\n  \"client\": \"dev\"\n}\n",
	} {
		if r := offline(t, line); r != (result{out: want}) {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestHelpBeginsWithWhatToType(t *testing.T) {
	s := shell.New(nil, nil, nil, nil)
	allCommands(rootCommand(s), func(c *cobra.Command) {
		help := helpOf(s, c)
		example, long := strings.Index(help, c.Example), strings.Index(help, strings.TrimRight(c.Long, "\n"))
		if !strings.HasPrefix(help, "Usage:\n  "+c.CommandPath()) || example < 0 || long < example {
			t.Errorf("%s:\n%s", c.CommandPath(), help)
		}
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() && !strings.Contains(help, sub.Short) {
				t.Errorf("the help of %s lacks %s", c.CommandPath(), sub.Name())
			}
		}
	})
	for _, line := range []string{"deploy --help", "help deploy"} {
		r := offline(t, line)
		if r.code != 0 || !strings.HasPrefix(r.out, "Usage:\n  slipway deploy [DIR]") || !strings.Contains(r.out, "--app") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestOneVerbRemoves(t *testing.T) {
	verbs, n := []string{"remove", "delete", "rm"}, 0
	allCommands(rootCommand(shell.New(nil, nil, nil, nil)), func(c *cobra.Command) {
		if !slices.Contains(verbs, c.Name()) {
			return
		}
		if n++; c.Name() != "remove" {
			t.Errorf("%s: call it remove; the other verbs become its aliases", c.CommandPath())
		}
		for _, verb := range verbs {
			if found, _, err := c.Parent().Find([]string{verb}); err != nil || found != c {
				t.Errorf("%s does not answer to %s", c.CommandPath(), verb)
			}
		}
	})
	if n < 15 {
		t.Errorf("only %d commands", n)
	}
}

func TestHintsForOtherPlatforms(t *testing.T) {
	for line, want := range map[string]string{
		"config:set A=1 -a shop":   `no command "config:set"; use: slipway env set NAME=VALUE --promote`,
		"config":                   "for variables, use: slipway env",
		"pg:backups:capture":       "use: slipway backups create RESOURCE",
		"pg:wait":                  "see: slipway resources --help",
		"apps:create shop":         "did you mean: slipway apps create?",
		"apps:destroy --confirm x": "did you mean: slipway apps remove?",
		"domains:clear":            "see: slipway domains --help",
		"apps destroy shop":        "did you mean: slipway apps remove?",
		"secrets set A=1 --stage":  "use: slipway env set NAME=VALUE --promote",
		"ssh console -C ls":        "use: slipway exec SERVICE -- sh",
		"scale count 3":            "use: slipway scale SERVICE=COUNT",
		"app logs -f":              "use: slipway logs",
		"app create shop":          `did you mean "apps"?`,
		"logs -t":                  "new lines are always followed; use: slipway logs",
		"logs --tail":              "new lines are always followed; use: slipway logs",
		"logs --tail -a shop":      "new lines are always followed; use: slipway logs",
		"deploy --remote-only":     "the rack always builds; use: slipway deploy",
		"nodes ls":                 "did you mean: slipway nodes list?",
		":":                        "see: slipway --help",
	} {
		if r := offline(t, line); r.code != shell.ExitUsage || r.out != "" || !strings.HasSuffix(r.err, want+"\n") {
			t.Errorf("%s: %+v", line, r)
		}
	}
	for words, hint := range shell.ForeignCommands() {
		// Some are wrong only by their number of arguments.
		if r := offline(t, words+" 1 2 3"); r.code != shell.ExitUsage || !strings.Contains(r.err, hint) {
			if r = offline(t, words); r.code != shell.ExitUsage || !strings.Contains(r.err, hint) {
				t.Errorf("%s: %+v", words, r)
			}
		}
		_, line, names := strings.Cut(hint, ": slipway ")
		root := rootCommand(shell.New(nil, nil, nil, nil))
		if line, help := strings.CutSuffix(line, " --help"); help {
			if _, rest, err := root.Find(strings.Fields(line)); err != nil || len(rest) > 0 {
				t.Errorf("%s: there is no slipway %s", words, line)
			}
		} else if names {
			example(t, root, "  slipway "+line)
		}
	}
}

// powerShell returns a text as Windows PowerShell saves it.
func powerShell(text string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		b = append(b, byte(u), byte(u>>8))
	}
	return string(b)
}

func TestLoginWhoamiLogout(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	saved := c.must("tokens", "create", "ann", "--role", "deployer", "--app", "hello", "--secret-only")
	if !secretRule.MatchString(saved) || secretRule.ReplaceAllString(saved, "") != "\n" {
		t.Fatalf("standard output has more than the secret: %q", saved)
	}
	ca := filepath.Join(c.write("ca.crt", powerShell(string(c.ca.PEM()))), "ca.crt")
	login := func(text string) result {
		return c.input(strings.NewReader(text), "login", c.addr, "--ca", ca, "--name", "ann")
	}
	for _, text := range []string{"my\npassword", saved + saved, "sécret"} {
		if r := login(text); r.code != shell.ExitUsage || !strings.Contains(r.err, "not one token") || strings.Contains(r.err, text) {
			t.Errorf("%q: %+v", text, r)
		}
	}
	for _, text := range []string{saved, "\ufeff" + saved, powerShell(saved), "Creating token ann... OK\n" + saved + "The secret is shown only once.\n"} {
		if r := login(text); r.code != 0 {
			t.Fatalf("%q: %+v", text, r)
		}
	}
	if out := c.must("whoami"); !strings.HasPrefix(out, "Name     ann\nRole     deployer\nApps     hello\nExpires  never\nRack  ") {
		t.Errorf("whoami:\n%s", out)
	}
	var who struct{ Name, Role, Rack string }
	if err := json.Unmarshal([]byte(c.must("whoami", "-r", "viewer", "--json")), &who); err != nil || who.Role != "viewer" || who.Rack == "" {
		t.Errorf("%+v, %v", who, err)
	}
	c.must("tokens", "rm", "ann", "-r", "admin")
	if r := c.run("whoami"); r.code != 5 || r.out != "" {
		t.Errorf("with a token that was removed: %+v", r)
	}

	c.must("logout")
	conf, err := os.ReadFile(filepath.Join(c.dir, "config.json"))
	if err != nil || strings.Contains(string(conf), strings.TrimSpace(saved)) || !strings.Contains(string(conf), c.tokens["admin"]) {
		t.Errorf("after logout: %s, %v", conf, err)
	}
	for line, want := range map[string]int{"logout": shell.ExitUsage, "logout ann": shell.ExitNotFound, "logout viewer -r admin": shell.ExitUsage} {
		if r := c.run(strings.Fields(line)...); r.code != want {
			t.Errorf("%s: %+v", line, r)
		}
	}
	c.env = append(c.env, "SLIPWAY_ADDR="+c.addr)
	if r := c.run("logout"); r.code != shell.ExitUsage || !strings.Contains(r.err, "unset them") {
		t.Errorf("with a rack in the environment: %+v", r)
	}
}

func TestOpen(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "empty")
	c.write("two/slipway.yml", "services:\n  api: {image: a, port: 80}\n  admin: {image: a, port: 80}\n  jobs: {image: a, scale: 0}\n")
	c.must("deploy", filepath.Join(c.dir, "two"))
	c.must("deploy", c.app("one", "site"))
	for line, want := range map[string]result{
		"-a empty":        {code: shell.ExitNotFound, err: "has no service with a URL"},
		"-a two":          {code: shell.ExitUsage, err: "several services have a URL"},
		"-a two jobs":     {code: shell.ExitConflict, err: "service jobs has no URL"},
		"-a two apj":      {code: shell.ExitNotFound, err: `did you mean "api"`},
		"-a two api docs": {code: shell.ExitUsage, err: "does not begin with /"},
		"-a two api":      {out: "://two--api.", err: "there is no display"},
	} {
		r := c.run(append([]string{"open"}, strings.Fields(line)...)...)
		if r.code != want.code || !strings.Contains(r.out, want.out) || !strings.Contains(r.err, want.err) {
			t.Errorf("%s: %+v", line, r)
		}
	}

	browser, opened := filepath.Join(c.dir, "my browser"), filepath.Join(c.dir, "opened")
	if err := os.WriteFile(browser, []byte("#!/bin/sh\nprintf '%s\\n' \"$@\" >"+opened+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.env = append(c.env, "BROWSER="+browser)
	c.must("open", "-a", "one", "--print")
	if _, err := os.Stat(opened); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("--print has opened the browser: %v", err)
	}
	out := c.must("open", "-a", "one", "/a b?c=$(id)&d")
	if got, err := os.ReadFile(opened); string(got) != out || !strings.Contains(out, "://one--site.") || !strings.HasSuffix(out, "/a%20b?c=$(id)&d\n") {
		t.Errorf("printed %q, opened %q, %v", out, got, err)
	}
	c.env = append(c.env, "BROWSER=false")
	if r := c.run("open", "-a", "one"); r.code != shell.ExitFailure || !strings.Contains(r.err, "open the URL yourself") {
		t.Errorf("with a browser that fails: %+v", r)
	}
}

func TestQuestionsAboutAServiceWithoutCopies(t *testing.T) {
	c := newCLI(t)
	c.must("deploy", c.write("hello/slipway.yml", "services:\n  web: {image: a, port: 80}\n  jobs: {image: a, scale: 0}\n"))
	if out := c.must("what-if", "scale", "jobs=2", "-a", "hello"); !strings.Contains(out, "n1 ×2") {
		t.Errorf("two copies:\n%s", out)
	}
	if r := c.run("what-if", "scale", "jobs=500", "-a", "hello"); r.code != shell.ExitConflict {
		t.Errorf("too many copies: %+v", r)
	}
	c.must("explain", "jobs", "-a", "hello")
	c.must("why-not", "jobs", "n1", "-a", "hello")
}

func TestEndlessFilesAreRefused(t *testing.T) {
	c := newCLI(t)
	c.must("apps", "create", "hello")
	huge := filepath.Join(c.write("huge/slipway.yml", ""), "slipway.yml")
	if err := os.Truncate(huge, 3<<30); err != nil {
		t.Fatal(err)
	}
	refused := func(line, want string) {
		t.Helper()
		if r := c.run(strings.Fields(line)...); r.code == 0 || !strings.Contains(r.err, want) {
			t.Errorf("%s: %+v", line, r)
		}
	}
	refused("deploy -a hello "+filepath.Dir(huge), "a manifest has at most 256 KiB")
	refused("validate -m /dev/zero", "a manifest has at most 256 KiB")
	for _, line := range []string{
		"apps pause hello --page", "certs import", "login " + c.addr + " --ca", "certs dns set cloudflare",
		"certs authority set --roots", "drains add https://127.0.0.1:1 --ca",
	} {
		refused(line+" /dev/zero", "/dev/zero is larger than 1 MiB")
	}
	c.env = append(c.env, "SLIPWAY_ADDR="+c.addr, "SLIPWAY_CA=/dev/zero")
	refused("apps", "read SLIPWAY_CA: /dev/zero is larger than 1 MiB")
}
