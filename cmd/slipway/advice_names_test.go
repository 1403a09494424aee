package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// TestAdviceUsesListedCommands checks each command line in the product's messages, pages, scripts and examples.
func TestAdviceUsesListedCommands(t *testing.T) {
	root, repository, checked := rootCommand(shell.New(nil, nil, nil, nil)), os.DirFS("../.."), 0
	err := fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "docs", "e2e", "node_modules", "testdata"}, entry.Name()):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !mayAdvise(file):
			return nil
		}
		texts, err := textsIn(repository, file)
		for line := range strings.Lines(strings.Join(texts, "\n")) {
			if !strings.Contains(line, "slipway ") {
				continue
			}
			checked++
			for _, complaint := range wrongAdvice(root, line) {
				t.Errorf("%s: %s", file, complaint)
			}
		}
		return err
	})
	if err != nil || checked < 500 {
		t.Fatalf("%d command lines were checked: %v", checked, err)
	}
}

func TestWrongAdviceIsFound(t *testing.T) {
	root := rootCommand(shell.New(nil, nil, nil, nil))
	for text, wrong := range map[string]bool{
		"see: slipway rack certs; or run `slipway backups restore %s --at %q -a %s`": false,
		"run: slipway exec web -- ls --all":                                          false,
		"slipway volumes lists them":                                                 false,
		"see: slipway certs":                                                         true,
		"copy them with slipway cp first":                                            true,
		"run: slipway backups restore --all --backup %s":                             true,
		"run: slipway rack certificates":                                             true,
		"run <code>slipway bakups</code>":                                            true,
	} {
		if got := wrongAdvice(root, text); (len(got) > 0) != wrong {
			t.Errorf("%s: %q", text, got)
		}
	}
}

// mayAdvise reports whether users can see the text of a file. The manual has its own tests.
func mayAdvise(file string) bool {
	past := file == "CHANGELOG.md" || file == "raftstore/state/older_advice.go"
	return !past && !strings.HasSuffix(file, "_test.go") &&
		slices.Contains([]string{".go", ".html", ".js", ".json", ".md", ".sh", ".yml", ".yaml", ".env", ".service"}, path.Ext(file))
}

// textsIn returns the texts that a Go file builds, or the content of any other file.
func textsIn(repository fs.FS, file string) (texts []string, err error) {
	content, err := fs.ReadFile(repository, file)
	if err != nil || path.Ext(file) != ".go" {
		return []string{string(content)}, err
	}
	if !bytes.Contains(content, []byte("slipway ")) && !bytes.Contains(content, []byte("command(")) {
		return nil, nil
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, content, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(parsed, func(node ast.Node) bool {
		if call, ok := node.(*ast.CallExpr); ok {
			texts = append(texts, builtCommand(path.Dir(file), call))
		}
		if sum, ok := node.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			texts = append(texts, joined(sum))
		} else if text, ok := textOf(node); ok {
			texts = append(texts, text)
		}
		return true
	})
	return texts, nil
}

// joined returns the text of a concatenation, with %s for each part that is computed.
func joined(node ast.Expr) string {
	if sum, ok := node.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return joined(sum.X) + joined(sum.Y)
	}
	if text, ok := textOf(node); ok {
		return text
	}
	return "%s"
}

// builtCommand returns the command line of a call to the function by which troubles or the console build theirs.
func builtCommand(dir string, call *ast.CallExpr) string {
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && dir == "server/console" && method.Sel.Name == "command" {
		return "run: slipway " + joined(call.Args[0])
	}
	if args := commandOf(call); args != nil && dir == "server/troubles" {
		return "slipway " + strings.Join(args, " ")
	}
	return ""
}

// adviceRule matches a command line: the mark that introduces it, if any, its words, and the rest of its clause.
var adviceRule = regexp.MustCompile("(: |`|<code>|^|[^\\w/.-])slipway((?: [a-z][a-z-]*)+)([^;,`<|&()\n]*)")

// wrongAdvice returns a complaint about each command line in a text that has a hidden name, or that the CLI would not
// understand. Within a sentence it is unclear where the command ends, so only the names and flags that exist count.
func wrongAdvice(root *cobra.Command, text string) []string {
	complaints := hiddenNames(root, text)
	for _, m := range adviceRule.FindAllStringSubmatch(text, -1) {
		line, marked := "slipway"+m[2]+m[3], len(m[1]) > 1 || m[1] == "`"
		c, rest, _ := root.Find(strings.Fields(m[2])) // it fails if the first word is no command, which rest shows too
		if marked && len(rest) > 0 && c.HasSubCommands() && (c == root || c.ValidateArgs(rest[:1]) != nil) {
			complaints = append(complaints, fmt.Sprintf("%s: %s has no command %s", line, c.CommandPath(), rest[0]))
		}
		for _, flag := range flagsIn(m[3]) {
			if c != root && flag != "help" && c.Flag(flag) == nil {
				complaints = append(complaints, fmt.Sprintf("%s: %s has no flag --%s", line, c.CommandPath(), flag))
			}
		}
	}
	return complaints
}

var (
	flagRule   = regexp.MustCompile(` --([a-z][a-z-]*)`)
	quotedRule = regexp.MustCompile(`"[^"]*"`)
)

// flagsIn returns the names of the long flags in the arguments of a command, up to the end of its sentence.
func flagsIn(arguments string) (names []string) {
	for _, end := range []string{" -- ", ". ", "slipway "} {
		arguments, _, _ = strings.Cut(arguments, end)
	}
	for _, m := range flagRule.FindAllStringSubmatch(quotedRule.ReplaceAllString(arguments, ""), -1) {
		names = append(names, m[1])
	}
	return names
}
