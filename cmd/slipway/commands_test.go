package main

import (
	"os"
	"strings"
	"testing"

	"slipway/cmd/slipway/shell"
	"slipway/docs"
)

// TestDocs parses every command of this program in the documentation.
func TestDocs(t *testing.T) {
	pages := docs.Pages()
	for _, file := range []string{"../../README.md", "../../packaging/prometheus/alerts.yml"} {
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		pages[file] = string(page)
	}
	root, found := rootCommand(shell.New(nil, nil, nil, nil)), 0
	for file, page := range pages {
		for _, args := range docs.Commands(page, "slipway") {
			found++
			if _, rest, err := root.Find(args); err == nil && len(rest) == 0 {
				continue // a sentence that names the command
			}
			if err := parses(args); err != nil {
				t.Errorf("%s: slipway %s: %v", file, strings.Join(args, " "), err)
			}
		}
	}
	if found < 300 {
		t.Errorf("only %d commands", found)
	}
}

// parses returns an error if a command line is wrong.
func parses(args []string) error {
	found, rest, err := rootCommand(shell.New(nil, nil, nil, nil)).Find(args)
	if err != nil {
		return err
	}
	if found.HasSubCommands() && !strings.Contains(found.Use, "HOST...") && len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		return shell.Usage("unknown command %q", rest[0])
	}
	if err := found.ParseFlags(rest); err != nil {
		return err
	}
	return found.ValidateArgs(found.Flags().Args())
}
