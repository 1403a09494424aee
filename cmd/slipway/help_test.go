package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// allCommands walks the tree of commands.
func allCommands(c *cobra.Command, see func(*cobra.Command)) {
	see(c)
	for _, sub := range c.Commands() {
		if sub.Name() != "help" {
			allCommands(sub, see)
		}
	}
}

// Every command says what it does, with an example that is a valid command line of it.
func TestEveryCommandHasAnExample(t *testing.T) {
	n := 0
	allCommands(rootCommand(shell.New(nil, nil, nil, nil)), func(c *cobra.Command) {
		n++
		if strings.Contains(c.CommandPath(), "completion ") {
			return // cobra's own
		}
		if c.Short == "" || strings.HasSuffix(c.Short, ".") {
			t.Errorf("%s: its short text is %q", c.CommandPath(), c.Short)
		}
		if c.Long == "" || c.Example == "" {
			t.Errorf("%s has no long text or no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			example(t, c, strings.TrimRight(line, "\n"))
		}
	})
	if n < 50 {
		t.Errorf("only %d commands", n)
	}
}

// example checks one line of an example.
func example(t *testing.T, c *cobra.Command, line string) {
	t.Helper()
	text, ok := strings.CutPrefix(line, "  ")
	if !ok {
		t.Errorf("%s: example %q is not indented by two", c.CommandPath(), line)
	}
	text, _, _ = strings.Cut(text, " < ")
	text, _, _ = strings.Cut(text, " > ")
	words := shellWords(text)
	for len(words) > 0 && strings.Contains(words[0], "=") {
		words = words[1:] // the environment of the command
	}
	if len(words) == 0 || words[0] != "slipway" {
		t.Errorf("%s: example %q is not about slipway", c.CommandPath(), line)
		return
	}
	found, rest, err := rootCommand(shell.New(nil, nil, nil, nil)).Find(words[1:])
	if err != nil {
		t.Errorf("%s: example %q: %v", c.CommandPath(), line, err)
		return
	}
	listed := c.CommandPath()
	if other := shell.OtherWay(c); other != "" {
		listed = "slipway " + strings.TrimSuffix(other, " --all")
	}
	if !strings.HasPrefix(found.CommandPath(), listed) || shell.OtherWay(found) != "" {
		t.Errorf("%s: example %q is about %s", c.CommandPath(), line, found.CommandPath())
	}
	if err := found.ParseFlags(rest); err != nil {
		t.Errorf("%s: example %q: %v", c.CommandPath(), line, err)
	}
	if err := found.ValidateArgs(found.Flags().Args()); err != nil {
		t.Errorf("%s: example %q: %v", c.CommandPath(), line, err)
	}
}

func TestHelpShowsSwitchesWithoutValues(t *testing.T) {
	for _, line := range []string{"deploy --help", "help rollback", "help --all"} {
		if r := offline(t, line); !strings.Contains(r.out, " --json ") || strings.Contains(r.out, "true|false") {
			t.Errorf("slipway %s: %+v", line, r)
		}
	}
}

// Where the help has headings, every command is under one, and every heading lists only commands that exist.
func TestTopics(t *testing.T) {
	allCommands(rootCommand(shell.New(nil, nil, nil, nil)), func(parent *cobra.Command) {
		var headed, listed []string
		for _, topic := range topics[parent.CommandPath()] {
			headed = append(headed, strings.Fields(topic.commands)...)
		}
		for _, c := range parent.Commands() {
			if !c.Hidden {
				listed = append(listed, c.Name())
			}
		}
		if slices.Sort(headed); len(headed) > 0 && !slices.Equal(headed, listed) {
			t.Errorf("%s has the commands %q, but topics.go has %q", parent.CommandPath(), listed, headed)
		}
		if !parent.HasParent() && len(listed) > 37 {
			t.Errorf("the help lists %d commands; put a new one below another", len(listed))
		}
	})
}

// shellWords splits a command line; double quotes keep words together.
func shellWords(line string) []string {
	var words []string
	for i, part := range strings.Split(line, `"`) {
		if i%2 == 1 {
			words = append(words, part)
			continue
		}
		words = append(words, strings.Fields(part)...)
	}
	return words
}

// The hints for Convox commands that do not exist here name commands that do.
func TestUnsupportedCommands(t *testing.T) {
	root := rootCommand(shell.New(nil, nil, nil, nil))
	for words, hint := range shell.UnsupportedCommands() {
		c, rest, err := root.Find(strings.Fields(words))
		if err == nil && len(rest) == 0 {
			t.Errorf("slipway %s is here: %s", words, c.CommandPath())
		}
		if _, line, ok := strings.Cut(hint, ": slipway "); ok {
			line, _, _ = strings.Cut(strings.ReplaceAll(line, "...", ""), ";")
			example(t, root, "  slipway "+line)
		}
	}
}

// Wrong command lines say what would be right.
func TestHints(t *testing.T) {
	c := newCLI(t)
	for line, want := range map[string]string{
		"lgos":                  `slipway has no command "lgos"; did you mean "logs"?`,
		"undelete shop":         `slipway has no command "undelete"; did you mean: slipway apps undelete?`,
		"stop web":              `slipway has no command "stop"; use: slipway apps stop`,
		"cp a b":                "one of source and target must be in a process, as in web:/tmp, the other on this machine",
		"scale web --count two": `--count takes a whole number, got "two"; see: slipway scale --help`,
		"events --since 5x":     `--since takes a time such as 90s, 10m or 7d, got "5x"; see: slipway events --help`,
		"logs --follow=maybe":   `--follow takes true or false, got "maybe"; see: slipway logs --help`,
	} {
		if r := c.run(strings.Fields(line)...); r.code != shell.ExitUsage || r.err != "ERROR: "+want+"\n" {
			t.Errorf("%s: exit code %d, %s", line, r.code, r.err)
		}
	}
}

// The names that others rely on.
func TestNames(t *testing.T) {
	root := rootCommand(shell.New(nil, nil, nil, nil))
	for _, line := range strings.Split(strings.TrimSpace(`
rack --json -r R
apps list
apps create A
apps info A
apps delete A
apps cancel A
apps lock A
apps wait A
apps create A -g 3 --wait
build D
builds list
builds info B
builds logs B
deploy D -a A -r R --json
deploy --attach
releases list
releases info R
releases diff R R
releases promote R
releases rollback R
env list
env get K
env set K=V K=V --promote
env unset K
env edit
services -a A --json
scale S=3
ps list
ps info P
ps stop P
logs -f --since 1h --filter T -s S
logs --no-follow
exec S -- ls -la
run S -- ls -la
run S --detach --release R -- ls
run S -t 3600 -e ls
test D -d T --release R -t 60
services list
services restart S
switch R
releases info R --reveal
env --reveal
releases promote R --force
releases create-from --build-from R --use-active-release-env --promote
rack ps
rack logs --no-follow --since 30m --filter T
instances terminate N
cp S:/a b
restart S
why
why O
explain S -a A --json
why-not S N
what-if node rm N
what-if node drain N
what-if node add --cpu 4 --memory 8192 --pool P --label k=v --count 3
what-if scale S=20 T=3
what-if deploy -m F
capacity --json
pools
pools set P --strategy spread
certs --json
certs import F K --chain C --id
certs remove ID
certs delete ID
certs renew ID
certs use ID S
certs authority
certs authority set --directory D --email E --roots F --key-id K
certs authority remove
certs dns
certs dns list
certs dns set P F --domain D
certs dns remove P
nodes info N
nodes drain N --yes --no-wait
nodes undrain N
nodes cordon N
nodes uncordon N
nodes label N k=v k-
nodes pool N P
nodes remove N --reason T
tokens --all
tokens create N --role deployer --app A --app B --expires 90d
tokens delete N
events --since 1h --all
events --last 50 -f
validate -m F --json
version
completion bash
events`), "\n") {
		words := strings.Fields(line)
		found, rest, err := root.Find(words)
		if err == nil {
			err = found.ParseFlags(rest)
		}
		if err == nil {
			err = found.ValidateArgs(found.Flags().Args())
		}
		if err != nil {
			t.Errorf("slipway %s: %v", line, err)
		}
	}
}
