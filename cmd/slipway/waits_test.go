package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/virtual"
	"slipway/internal/waiting"
)

// ownTimeouts are the commands that were released with their own --timeout. Do not add any.
var ownTimeouts = []string{
	"run", "test", "builds test", "jobs run", "rack encrypt on", "rack encrypt off", "rack install",
	"rack install aws", "rack uninstall", "rack upgrade", "nodes add", "nodes reboot", "nodes remove",
}

// TestEveryCommandTakesATimeLimit replaces the work of each command with a wait that never ends.
func TestEveryCommandTakesATimeLimit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		allCommands(rootCommand(shell.New(nil, nil, nil, nil)), func(c *cobra.Command) {
			words := strings.Fields(c.CommandPath())[1:]
			own := c.HasParent() && c.LocalFlags().Lookup("timeout") != nil
			if own != slices.Contains(ownTimeouts, strings.Join(words, " ")) {
				t.Errorf("%s: has its own --timeout: %t", c.CommandPath(), own)
			}
			if own {
				return
			}
			began := time.Now()
			err := waitForever(t, append(words, "--timeout", "90"))
			if api.ReasonOf(err) != waiting.TimedOut || time.Since(began) != 90*time.Second ||
				shell.ExitCode(t.Context(), err) != shell.ExitConflict ||
				err.Error() != "timed out after 1m30s waiting for X; it continues; cancel it with: slipway apps cancel" {
				t.Errorf("%s: after %s: %v", c.CommandPath(), time.Since(began), err)
			}
		})
		if err := waitForever(t, []string{"deploy", "--timeout=-1s"}); shell.ExitCode(t.Context(), err) != shell.ExitUsage {
			t.Errorf("a negative limit: %v", err)
		}
	})
}

// waitForever runs a command line whose command waits for a day instead of doing its work.
func waitForever(t *testing.T, args []string) error {
	s := shell.New(nil, io.Discard, io.Discard, nil)
	root, began := rootCommand(s), time.Now()
	c, _, err := root.Find(args)
	if err != nil {
		return err
	}
	c.Args, c.RunE = cobra.ArbitraryArgs, func(*cobra.Command, []string) error { return nil }
	c.PreRunE = func(c *cobra.Command, _ []string) error { // runs before the check for required flags
		work := &shell.Work{What: "X", Then: "it continues", Cancel: "apps cancel"}
		return s.Await(c.Context(), work, time.Hour, func() (bool, error) { return time.Since(began) > 24*time.Hour, nil })
	}
	root.SetArgs(args)
	return s.Execute(t.Context(), root)
}

// otherWaits are the files that wait without Await or Follow, and why they may.
var otherWaits = map[string]string{
	"jobs_output.go":  "it ends with the wait for its job",
	"login_device.go": "the login expires after ten minutes",
	"open.go":         "it gives the browser a moment",
	"run_attach.go":   "it reconnects for a limited time",
	"top.go":          "it refreshes until the user ends it",
}

// TestNoCommandWaitsByItself finds sleeps and blocking calls of the client outside of Await and Follow.
func TestNoCommandWaitsByItself(t *testing.T) {
	rule := regexp.MustCompile(`\.(Await|Follow|FollowStream)$`)
	waits := regexp.MustCompile(`^time\.(Sleep|After|Tick|NewTicker|NewTimer)$|^client\.Wait$|` +
		`(?i:rack)\.(Watch\w+|Wait\w+|Move)$`)
	files, _ := filepath.Glob("commands/*.go") // the pattern is valid
	set, excused := token.NewFileSet(), map[string]bool{}
	for _, path := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		file, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				return !rule.MatchString(types.ExprString(call.Fun))
			}
			switch name, ok := n.(*ast.SelectorExpr); {
			case !ok || !waits.MatchString(types.ExprString(name)):
			case otherWaits[filepath.Base(path)] != "":
				excused[path] = true
			default:
				t.Errorf("%s: %s waits outside of Await and Follow", set.Position(n.Pos()), types.ExprString(name))
			}
			return true
		})
	}
	if len(excused) != len(otherWaits) {
		t.Errorf("of the exceptions, only these wait: %v", excused)
	}
}
