package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/cmd/slipway/shell"
)

// connectsItself has the functions in commands that cannot use OnRack, OnApp or their relatives, each with the reason.
var connectsItself = map[string]string{
	"askIfDeployed":         "the command also works without a rack",
	"connectForPush":        "the git remote chooses the rack",
	"importBuild":           "it opens a file first, which must stay open",
	"importConvox":          "it reads an archive first, which may be a temporary file",
	"importResourceCommand": "it warns before it asks, and leaves errors to the import",
	"pushImage":             "it opens an archive first, which must stay open",
	"versionCommand":        "it prints the client's version even if the rack does not respond",
}

func TestCommandsDoNotConnectThemselves(t *testing.T) {
	files, err := filepath.Glob("commands/*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && connects(f) {
				found[f.Name.Name] = true
				if connectsItself[f.Name.Name] == "" {
					t.Errorf("%s: %s connects to the rack; use OnRack or OnApp, and Check for what comes before",
						name, f.Name)
				}
			}
		}
	}
	for name := range connectsItself {
		if !found[name] {
			t.Errorf("%s no longer connects itself; remove it from the list", name)
		}
	}
}

// connects reports whether a function calls Connect, Open or OpenIn of the shell, which is named s or cli.
func connects(f *ast.FuncDecl) bool {
	for node := range ast.Preorder(f) {
		method, ok := node.(*ast.SelectorExpr)
		if !ok || !slices.Contains([]string{"Connect", "Open", "OpenIn"}, method.Sel.Name) {
			continue
		}
		if name, ok := method.X.(*ast.Ident); !ok || name.Name == "s" || name.Name == "cli" {
			return true
		}
	}
	return false
}

// Without a rack, connecting fails too. A mistake in the command line must be what the user hears about.
func TestMistakesAreReportedBeforeConnecting(t *testing.T) {
	for line, want := range map[string]string{
		"apps clone shop":                        "name the clone with --name",
		"apps info shop -a blog":                 "you named two apps",
		"backups restore db K --latest -a shop":  "name only one of",
		"backups undo db@x -a shop":              "needs the number of a generation",
		"events --last 0":                        "--last must be 1 or more",
		"nodes label n1 zone":                    "use NAME=VALUE",
		"open web login -a shop":                 "does not begin with /",
		"ps proxy web:http -a shop":              "http",
		"rack aws set":                           "name the region",
		"rack upgrade --finish --package x":      "--finish cannot be undone",
		"resources restore db --at noon -a shop": "is not a time",
		"scale web=many -a shop":                 "SERVICE=COUNT",
		"status -a Shop!":                        "Shop!",
		"volumes prune --generation 2 -a shop":   "name the volume",
	} {
		if r := offline(t, line); r.code != shell.ExitUsage || !strings.Contains(r.err, want) {
			t.Errorf("%s: exit code %d, %s", line, r.code, r.err)
		}
	}
}
