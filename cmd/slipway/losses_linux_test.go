package main

import (
	"cmp"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
	"slipway/e2e/need"
)

// removes matches the name and the summary of a command that takes something away.
var removes = regexp.MustCompile(`^(remove|delete|rm|purge|prune|destroy|drop|forget|revoke|reset|give-up|disable|disconnect|` +
	`uninstall|logout)\b|: (Remove|Delete|Forget|Revoke|Destroy|Drop)\b`)

// losesNothing has the commands that remove something and do not ask, each with the reason.
var losesNothing = map[string]string{
	"env unset":                "earlier releases keep the value",
	"rack resources unlink":    "rack resources link undoes it",
	"rack what-if node remove": "it changes nothing",
}

// asksElsewhere has the commands that ask only in a state which this rack lacks.
var asksElsewhere = map[string]bool{
	"rack addresses remove": true, "rack uninstall": true, "resources remove": true, "volumes give-up": true,
}

// removals returns the command line of each command that removes something, with arguments.
func removals(t *testing.T, c *cobra.Command, given map[string]string) (lines []string) {
	t.Helper()
	for _, sub := range c.Commands() {
		lines = append(lines, removals(t, sub, given)...)
	}
	path := strings.TrimPrefix(c.CommandPath(), "slipway ")
	listed := cmp.Or(shell.OtherWay(c), path)
	if !removes.MatchString(c.Name()+": "+c.Short) || losesNothing[listed] != "" {
		return lines
	}
	if c.Flags().Lookup("yes") == nil {
		t.Errorf("slipway %s removes something, and has no --yes; give it a Loss", path)
		return lines
	}
	args, ok := given[path]
	if !ok && c.ValidateArgs([]string{"x"}) == nil {
		args = "x"
	}
	if asksElsewhere[listed] {
		return lines
	}
	return append(lines, path+" "+args)
}

// answer runs a command on a terminal, and answers its question. It returns the exit code and the screen.
func (c *cli) answer(keys, line string) (int, string) {
	c.t.Helper()
	tty := newTerminal(c.t, 24, 200)
	j := c.start(tty.tty, tty.tty, strings.Fields(line)...)
	tty.screen.await(c.t, "? [y/N] ")
	tty.keys(keys)
	return j.end(c.t), tty.screen.String()
}

// TestWhatCannotBeUndoneAsks walks the tree of commands. On a terminal, each one that removes something asks first.
func TestWhatCannotBeUndoneAsks(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.must("deploy", c.write("shop/slipway.yml", "services: {web: {image: web, volumes: ['uploads:/data']}}"))
	c.must("apps", "create", "empty")
	c.must("rack", "resources", "create", "postgres", "--name", "main")
	c.must("apps", "backup", "shop", "--name", "whole")
	c.must("volumes", "backup", "-a", "shop")
	c.must("volumes", "restore", "web", "-y", "-a", "shop")
	c.agent.backUp()
	lines := removals(t, rootCommand(shell.New(nil, nil, nil, nil)), map[string]string{
		"apps remove": "empty", "rack resources remove": "main", "logout": "", "resources backups remove": "KNEW",
		"apps backups remove": "whole", "volumes prune": "web", "backups remove": "whole", "context logout": "",
		"volumes backups remove": regexp.MustCompile(`K[A-Z]{10}`).FindString(c.must("volumes", "backups", "-a", "shop")),
	})
	if len(lines) < 25 {
		t.Errorf("only these remove something: %q", lines)
	}
	lines = append(lines, "rack upgrade --finish", "rack bucket key --replace", "rack ca rotate --force",
		"resources import database -f dump.sql", "resources copy other database")
	for _, line := range lines {
		if code, screen := c.answer("n\n", line+" -a shop"); code != shell.ExitFailure {
			t.Errorf("%s: exit code %d after a no:\n%s", line, code, screen)
		}
	}
}

// TestTheLastProvedBackupIsNamed: it stays after a no. A yes, --yes and a script remove a backup.
func TestTheLastProvedBackupIsNamed(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.must("deploy", c.write("shop/slipway.yml", "resources: {database: {type: postgres}}\nservices: {web: {image: web}}"))
	c.agent.backUp()
	const remove = "resources backups remove -a shop "
	check := func(left string) {
		t.Helper()
		listed := regexp.MustCompile(`K(OLD|NEW)`).FindAllString(c.must("resources", "backups", "-a", "shop"), -1)
		if got := strings.Join(listed, " "); got != left {
			t.Fatalf("the backups are %q, want %q", got, left)
		}
	}
	if _, screen := c.answer("y\n", remove+"KOLD"); !strings.Contains(screen, "That leaves 1 proved backup.") {
		t.Errorf("the first of two:\n%s", screen)
	}
	if _, screen := c.answer("\n", remove+"KNEW"); !strings.Contains(screen, "It is the last proved backup.") {
		t.Errorf("the last one:\n%s", screen)
	}
	check("KNEW")
	tty := newTerminal(t, 24, 200)
	c.start(tty.tty, tty.tty, strings.Fields(remove+"KNEW --yes")...).end(t)
	check("")

	c.agent.backUp()
	c.must(strings.Fields(remove + "KOLD")...)
	c.start(tty.tty, nil, strings.Fields(remove+"KNEW")...).end(t) // nobody would see the question
	check("")
}
