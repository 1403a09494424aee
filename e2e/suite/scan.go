package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// target is a target of make that runs tests.
type target string

const (
	inTest  target = "test"
	inCI    target = "ci"
	inLong  target = "long"
	inBench target = "bench"  // a measurement of make bench or make peers
	inOther target = "helper" // a program that another test starts
)

// test is a Test, Fuzz, Example or Benchmark function.
type test struct {
	pkg, name string
	// home is the one target that runs it at its usual size. With inLong, make long runs it too: at a larger size, or
	// with the subtests that need minutes.
	home   target
	inLong bool
	// It says need.Rack, need.Race or need.NoRace.
	rack, race, noRace bool
}

func (t test) is(kind string) bool { return strings.HasPrefix(t.name, kind) }

func (t test) targets() string {
	if t.inLong && t.home != inLong {
		return string(t.home) + "," + string(inLong)
	}
	return string(t.home)
}

// pkg is a package with tests.
type pkg struct {
	path       string // below the root
	tests      []test
	goroutines bool // it starts some, or its tests do
	properties bool // its tests use rapid
}

type packages []pkg

func (all packages) tests() (out []test) {
	for _, p := range all {
		out = append(out, p.tests...)
	}
	return out
}

// scan reads the packages below a directory.
func scan(root string) (all packages, err error) {
	files := map[string]map[string]*ast.File{} // by directory and name
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		if d.IsDir() && rel != "." && (d.Name()[0] == '.' || d.Name() == "testdata" || rel == "bin") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, ".pb.go") {
			return nil
		}
		dir := filepath.Dir(rel)
		if files[dir] == nil {
			files[dir] = map[string]*ast.File{}
		}
		files[dir][d.Name()], err = parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, dir := range slices.Sorted(maps.Keys(files)) {
		if p := readPackage(dir, files[dir]); len(p.tests) > 0 {
			all = append(all, p)
		}
	}
	return all, nil
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example|Benchmark)([^a-z]|$)`)

func readPackage(path string, files map[string]*ast.File) pkg {
	p := pkg{path: path}
	uses := mentions{}
	var tests []*ast.FuncDecl
	for _, name := range slices.Sorted(maps.Keys(files)) {
		p.goroutines = p.goroutines || startsGoroutines(files[name])
		if !strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, i := range files[name].Imports {
			p.properties = p.properties || i.Path.Value == `"pgregory.net/rapid"`
		}
		for _, d := range files[name].Decls {
			uses.add(d)
			f, ok := d.(*ast.FuncDecl)
			if ok && f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
				tests = append(tests, f)
			}
		}
	}
	for _, f := range tests {
		p.tests = append(p.tests, readTest(path, f, uses.reach(f.Name.Name)))
	}
	return p
}

// readTest finds the targets of a test. reached are the names that it and its helpers mention.
func readTest(path string, f *ast.FuncDecl, reached map[string]bool) test {
	says := stated(f.Body)
	t := test{pkg: path, name: f.Name.Name, home: inTest}
	t.rack, t.race, t.noRace = reached["need.Rack"], says["need.Race"], reached["need.NoRace"]
	switch {
	case says["need.Parent"]:
		t.home = inOther
		return t
	case says["need.Bench"] || says["bench.To"]:
		t.home = inBench
		return t
	case says["need.Long"] || t.is("Benchmark"):
		t.home, t.inLong = inLong, true
		return t
	case reached["need.Rack"] || reached["need.Time"] || isEndToEnd(path):
		t.home = inCI
	}
	t.inLong = reached["need.Long"] || reached["need.Size"] || reached["need.NoRace"]
	return t
}

// isEndToEnd reports whether make test leaves a whole package to make ci. Even the quick tests below e2e take long to
// compile and link. The two exceptions are the life of an app, and the rules for the source code.
func isEndToEnd(path string) bool {
	return strings.HasPrefix(path, "e2e/") && path != "e2e/life" && path != "e2e/tidy"
}

// stated returns the names such as need.Rack that a function uses whenever it runs: not in a branch, loop or closure.
func stated(body *ast.BlockStmt) map[string]bool {
	names := map[string]bool{}
	for _, statement := range body.List {
		ast.Inspect(statement, func(n ast.Node) bool {
			names[qualified(n)] = true
			_, nested := n.(*ast.BlockStmt)
			return !nested
		})
	}
	return names
}

// qualified returns a name such as need.Rack, or "" for anything else.
func qualified(n ast.Node) string {
	if sel, ok := n.(*ast.SelectorExpr); ok {
		if x, ok := sel.X.(*ast.Ident); ok {
			return x.Name + "." + sel.Sel.Name
		}
	}
	return ""
}

// mentions has the names that each function, method and variable of a package's tests uses. Methods of different types
// share a name here. At worst, a test then runs in a later target.
type mentions map[string][]string

func (m mentions) add(d ast.Decl) {
	note := func(name string, within ast.Node) {
		ast.Inspect(within, func(n ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok {
				m[name] = append(m[name], id.Name)
			} else if q := qualified(n); q != "" {
				m[name] = append(m[name], q)
			}
			return true
		})
	}
	switch d := d.(type) {
	case *ast.FuncDecl:
		note(d.Name.Name, d)
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			if value, ok := spec.(*ast.ValueSpec); ok && value.Names[0].Name != "_" {
				note(value.Names[0].Name, value)
			}
		}
	}
}

// reach returns the names that a function uses, directly or through others.
func (m mentions) reach(from string) map[string]bool {
	seen := map[string]bool{from: true}
	for open := []string{from}; len(open) > 0; open = open[1:] {
		for _, name := range m[open[0]] {
			if !seen[name] {
				seen[name] = true
				open = append(open, name)
			}
		}
	}
	return seen
}

// startsGoroutines finds go statements, and the method Go of WaitGroup and errgroup.
func startsGoroutines(f *ast.File) bool {
	for n := range ast.Preorder(f) {
		_, statement := n.(*ast.GoStmt)
		if sel, ok := n.(*ast.SelectorExpr); statement || ok && sel.Sel.Name == "Go" {
			return true
		}
	}
	return false
}
