package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/cmd/slipway/shell"
	"slipway/docs"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// TestManualOfTheLastRelease: every command line in the manual of the last release still parses, and its reference
// lists no command or flag that is gone.
func TestManualOfTheLastRelease(t *testing.T) {
	need.Time(t) // it unpacks the sources of the release
	tree := programs.LastRelease().Tree(t)
	root, found := rootCommand(shell.New(nil, nil, nil, nil)), 0
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/*/*.md"} {
		files, _ := filepath.Glob(filepath.Join(tree, pattern)) // the patterns are valid
		for _, file := range files {
			for _, args := range docs.Commands(readPage(t, file), "slipway") {
				found++
				if _, rest, err := root.Find(args); err == nil && len(rest) == 0 {
					continue // a sentence that names the command
				}
				if err := parses(args); err != nil {
					t.Errorf("%s: slipway %s: %v", strings.TrimPrefix(file, tree+"/"), strings.Join(args, " "), err)
				}
			}
		}
	}
	if flags := checkListedFlags(t, readPage(t, filepath.Join(tree, "docs/reference/cli.md"))); found < 300 || flags < 300 {
		t.Errorf("only %d command lines and %d flags", found, flags)
	}
}

func readPage(t *testing.T, file string) string {
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// checkListedFlags looks up the commands and flags of a reference, and returns the number of flags.
func checkListedFlags(t *testing.T, reference string) (count int) {
	heading, listed := regexp.MustCompile(`^#+ slipway(.*)`), regexp.MustCompile("^- `(?:-(\\w), )?--([\\w-]+)")
	root := rootCommand(shell.New(nil, nil, nil, nil))
	command := root
	for line := range strings.Lines(reference) {
		if m := heading.FindStringSubmatch(line); m != nil {
			found, rest, err := root.Find(strings.Fields(m[1]))
			if err != nil || len(rest) > 0 {
				t.Fatalf("the command slipway%s is gone: %v", m[1], err)
			}
			command = found
		}
		if m := listed.FindStringSubmatch(line); m != nil {
			count++
			if flag := command.Flag(m[2]); flag == nil || m[1] != "" && flag.Shorthand != m[1] {
				t.Errorf("%s lacks the flag in: %s", command.CommandPath(), line)
			}
		}
	}
	return count
}
