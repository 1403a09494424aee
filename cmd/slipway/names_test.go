package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/cmd/slipway/shell"
	"slipway/docs"
)

// mentionRule matches the words of a command in a text.
var mentionRule = regexp.MustCompile(`(?:^|[^\w/.-])slipway((?: [a-z][a-z-]*)+)`)

// hiddenNames returns a complaint about each command in a text that the help lists under another name.
func hiddenNames(root *cobra.Command, text string) (complaints []string) {
	for _, m := range mentionRule.FindAllStringSubmatch(text, -1) {
		if c, _, err := root.Find(strings.Fields(m[1])); err == nil && shell.OtherWay(c) != "" {
			complaints = append(complaints, fmt.Sprintf("write slipway %s instead of %s", shell.OtherWay(c), c.CommandPath()))
		}
	}
	return complaints
}

// The manual includes the help of all listed commands, in reference/cli.md.
func TestTheManualUsesListedNames(t *testing.T) {
	root := rootCommand(shell.New(nil, nil, nil, nil))
	if got := hiddenNames(root, "Run `slipway certs list`, `slipway rack certs` and\nslipway volumes revert web."); len(got) != 2 {
		t.Fatalf("the check finds %q", got)
	}
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	pages := docs.Pages()
	pages["../README.md"] = string(readme)
	delete(pages, "reference/convox.md") // it compares the names with those of Convox
	for file, page := range pages {
		for _, complaint := range hiddenNames(root, page) {
			t.Errorf("%s: %s", file, complaint)
		}
	}
}

// TestHiddenNames checks that each hidden name has a listed command with all its flags, and that the table in
// docs/reference/command-line.md is up to date. UPDATE=1 rewrites the table.
func TestHiddenNames(t *testing.T) {
	const file = "../../docs/reference/command-line.md"
	root, rows := rootCommand(shell.New(nil, nil, nil, nil)), ""
	allCommands(root, func(c *cobra.Command) {
		other := shell.OtherWay(c)
		if other == "" {
			return
		}
		listed, rest, err := root.Find(strings.Fields(strings.TrimSuffix(other, " --all")))
		if err != nil || len(rest) > 0 || shell.OtherWay(listed) != "" {
			t.Errorf("%s is hidden, but the help does not list slipway %s", c.CommandPath(), other)
			return
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			becameArgument := c.CommandPath() == "slipway apps restore" && f.Name == "backup"
			if !f.Hidden && !becameArgument && listed.LocalFlags().Lookup(f.Name) == nil {
				t.Errorf("%s has --%s, but %s does not", c.CommandPath(), f.Name, listed.CommandPath())
			}
		})
		if c.Hidden && c.Parent().CommandPath() != "slipway ps services" {
			rows += fmt.Sprintf("| `%s` | `%s` |\n", strings.TrimPrefix(c.CommandPath(), "slipway "), other)
		}
	})
	old, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	switch page := setTable(t, string(old), "| other name | name in the help |\n|---|---|\n", rows); {
	case page == string(old):
	case os.Getenv("UPDATE") == "":
		t.Errorf("%s is out of date; run: UPDATE=1 go test ./cmd/slipway -run TestHiddenNames", file)
	default:
		if err := os.WriteFile(file, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// No subcommand shadows another one, or an argument of its parent.
func TestEachNameHasOneMeaning(t *testing.T) {
	root := rootCommand(shell.New(nil, nil, nil, nil))
	allCommands(root, func(parent *cobra.Command) {
		for _, c := range parent.Commands() {
			for _, name := range append([]string{c.Name()}, c.Aliases...) {
				if found, _, err := parent.Find([]string{name}); err != nil || found != c {
					t.Errorf("%s %s has two meanings", parent.CommandPath(), name)
				}
			}
		}
	})
	for _, c := range root.Commands() {
		if c.HasSubCommands() && c.ValidateArgs([]string{"x"}) == nil {
			t.Errorf("%s has both arguments and subcommands", c.CommandPath())
		}
	}
}

func TestWordsThatPeopleTry(t *testing.T) {
	for line, want := range map[string]string{
		"cron": "slipway timers", "cron list": "slipway timers", "timers add x": "docs/guides/cron.md",
		"db": "slipway resources", "database": "slipway resources", "db console": "slipway resources console RESOURCE",
		"secrets": "slipway env", "backup": "slipway backups create", "restore database": "slipway backups restore --help",
		"ssh web": "slipway exec SERVICE -- sh", "cert": "slipway rack certs?", "tokens:create": "slipway rack tokens create?",
		"help cron": "slipway timers", "db --help": "slipway resources",
	} {
		r := offline(t, line)
		if !strings.HasSuffix(r.err, want+"\n") || (r.code == 0) != strings.Contains(line, "help") {
			t.Errorf("%s: exit code %d, %s", line, r.code, r.err)
		}
	}
}

func TestHiddenNamesHaveHelpButNoCompletion(t *testing.T) {
	if r := offline(t, "certs import --help"); !strings.HasPrefix(r.out, "Usage:\n  slipway certs import") ||
		!strings.Contains(r.out, "use: slipway rack certs import\n") {
		t.Errorf("%+v", r)
	}
	for line, want := range map[string]bool{"__complete cer": false, "__complete rack cer": true} {
		if r := offline(t, line); strings.Contains(r.out, "certs") != want {
			t.Errorf("%s: %+v", line, r)
		}
	}
}
