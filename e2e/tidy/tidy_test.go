package tidy

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"
)

const widthMax = 120

// source is one parsed file.
type source struct {
	path string // below the root
	pkg  string // folder below the root
	text []byte
	file *ast.File
	set  *token.FileSet
	test bool
}

func (s *source) lines(n ast.Node) int {
	return s.set.Position(n.End()).Line - s.set.Position(n.Pos()).Line + 1
}

// imports lists what the file imports, packages of ours without the module's name.
func (s *source) imports() (out []string) {
	for _, i := range s.file.Imports {
		path, _ := strconv.Unquote(i.Path.Value) // the parser has accepted it
		out = append(out, path)
	}
	return out
}

// comments are the lines on which a comment begins.
func (s *source) comments() map[int]bool {
	out := map[int]bool{}
	for _, group := range s.file.Comments {
		out[s.set.Position(group.Pos()).Line] = true
	}
	return out
}

// tree returns every file that is not generated. All tests share it, and none changes it.
func tree(t *testing.T) []*source {
	t.Helper()
	out, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	if len(out) < 100 {
		t.Fatalf("only %d files", len(out))
	}
	return out
}

var parsed = sync.OnceValues(func() ([]*source, error) { return parse("../..") })

func parse(dir string) ([]*source, error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	var out []*source
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != root || d.Name() == "bin" || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, ".pb.go") {
			return nil
		}
		set := token.NewFileSet()
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		f, err := parser.ParseFile(set, path, text, parser.ParseComments)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		out = append(out, &source{path: rel, pkg: filepath.Dir(rel), text: text, file: f, set: set, test: strings.HasSuffix(rel, "_test.go")})
		return err
	})
	return out, err
}

func within(pkg, folder string) bool { return pkg == folder || strings.HasPrefix(pkg, folder+"/") }

// TestWidths: lines of the product fit on a screen. Only a long text may go beyond its edge.
func TestWidths(t *testing.T) {
	text := regexp.MustCompile("\"(?:[^\"\\\\]|\\\\.){50,}\"|`[^`]{50,}`|//go:")
	for _, s := range tree(t) {
		if s.test {
			continue
		}
		raw := false // within a text of several lines
		for i, line := range strings.Split(string(s.text), "\n") {
			within := raw
			raw = raw != (strings.Count(line, "`")%2 == 1)
			if n := utf8.RuneCountInString(line); n > widthMax && !within && !raw && !text.MatchString(line) {
				t.Errorf("%s:%d has %d columns, the limit is %d", s.path, i+1, n, widthMax)
			}
		}
	}
}

func TestEveryPackageHasOneComment(t *testing.T) {
	comments := map[string][]string{}
	for _, s := range tree(t) {
		if s.test {
			continue
		}
		if _, ok := comments[s.pkg]; !ok {
			comments[s.pkg] = nil
		}
		if s.file.Doc != nil {
			comments[s.pkg] = append(comments[s.pkg], s.path)
		}
	}
	for pkg, files := range comments {
		if len(files) != 1 {
			t.Errorf("package %s has %d package comments: %q", pkg, len(files), files)
		}
	}
}

func TestExportedNamesHaveComments(t *testing.T) {
	for _, s := range tree(t) {
		if s.test || s.file.Name.Name == "main" {
			continue
		}
		for _, d := range s.file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				oneLiner := d.Recv != nil && s.lines(d) == 1 // a row in a table of methods
				if d.Name.IsExported() && d.Doc == nil && exportedReceiver(d) && !oneLiner {
					t.Errorf("%s: %s has no comment", s.path, d.Name.Name)
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					if ts, ok := spec.(*ast.TypeSpec); ok && ts.Name.IsExported() && d.Doc == nil && ts.Doc == nil && ts.Comment == nil {
						t.Errorf("%s: %s has no comment", s.path, ts.Name.Name)
					}
				}
			}
		}
	}
}

// exportedReceiver reports whether a function is reachable from outside: methods of unexported
// types implement interfaces, whose methods are documented there.
func exportedReceiver(d *ast.FuncDecl) bool {
	if d.Recv == nil {
		return true
	}
	typ := d.Recv.List[0].Type
	if star, ok := typ.(*ast.StarExpr); ok {
		typ = star.X
	}
	if index, ok := typ.(*ast.IndexExpr); ok {
		typ = index.X
	}
	id, ok := typ.(*ast.Ident)
	return ok && id.IsExported()
}

// TestSleepsSayWhatFor: a test waits for a condition and prints what it saw. What sleeps all the
// same, because it polls, in virtual time or because a span is what is tested, says so.
func TestSleepsSayWhatFor(t *testing.T) {
	for _, s := range tree(t) {
		if !s.test {
			continue
		}
		said := s.comments()
		ast.Inspect(s.file, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok && sel.Sel.Name == "Sleep" {
				x, ok := sel.X.(*ast.Ident)
				if at := s.set.Position(n.Pos()); ok && x.Name == "time" && !said[at.Line] {
					t.Errorf("%s:%d sleeps; wait for a condition, or say on its line what for (polls, virtual, …)", s.path, at.Line)
				}
			}
			return true
		})
	}
}

// TestVirtualTimeIsSafe: tests enter virtual time through e2e/virtual, because the race detector may crash otherwise.
func TestVirtualTimeIsSafe(t *testing.T) {
	for _, s := range tree(t) {
		if !within(s.pkg, "e2e/virtual") && !within(s.pkg, "e2e/tidy") && bytes.Contains(s.text, []byte("synctest.Test(")) {
			t.Errorf("%s calls synctest.Test; use virtual.Test", s.path)
		}
	}
}
