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
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"
)

const (
	functionMax = 70
	fileMax     = 500
	widthMax    = 120
)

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

var parsed = sync.OnceValues(func() ([]*source, error) {
	root, err := filepath.Abs("../..")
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
})

// may lists, for the longest folder that a package lies in, what it may import of ours.
var may = []struct {
	folder  string
	imports []string
}{
	{"api/client", []string{"api", "api/machine", "api/managed", "api/pb", "api/pools", "api/search", "api/tree"}},
	{"api/machine", []string{"api", "api/pb", "durable"}},
	{"api/pb", []string{"api"}},
	{"api/hostname", nil},
	{"api/managed", []string{"api"}},
	{"api/endpoint", []string{"api"}},
	{"api/pools", []string{"api"}},
	{"api/search", []string{"api"}},
	{"api", nil},
	{"awsjson", nil},
	{"durable/history", []string{"durable"}},
	{"durable", nil},
	{"manifest/cron", nil},
	{"manifest/lines", nil},
	{"manifest/links", nil},
	{"manifest/others", nil},
	{"manifest/tools", nil},
	{"manifest/syslog", []string{"api", "api/endpoint"}},
	{"manifest/values", []string{"api", "api/hostname"}},
	{"manifest/words", nil},
	{"manifest/internal/tree", []string{"api", "manifest/lines", "manifest/values"}},
	{"manifest/internal/grammar", []string{"api", "manifest/internal/tree", "manifest/others", "manifest/values"}},
	{"manifest/internal/mounts", []string{"api", "manifest/internal/tree", "manifest/values"}},
	{"manifest/internal/service", []string{"api", "api/hostname", "manifest/internal/grammar", "manifest/internal/tree", "manifest/values"}},
	{"manifest", []string{"api", "api/hostname", "api/managed", "manifest/cron", "manifest/internal/*", "manifest/links", "manifest/syslog", "manifest/tools", "manifest/values", "manifest/words"}},
	{"scheduler/schedulertest", []string{"api"}},
	{"scheduler/whatif", []string{"api", "scheduler"}},
	{"scheduler", []string{"api"}},
	{"raftstore/processes", []string{"api"}},
	{"raftstore/table", nil},
	{"raftstore/apps", []string{"api"}},
	{"raftstore/buckets", []string{"api"}},
	{"raftstore/canaries", []string{"api"}},
	{"raftstore/drains", []string{"api"}},
	{"raftstore/managed", []string{"api", "api/managed", "api/pools"}},
	{"raftstore/timers", []string{"api"}},
	{"raftstore/nodes", []string{"api"}},
	{"raftstore/pools", []string{"api", "api/pools"}},
	{"raftstore/passes", []string{"api"}},
	{"raftstore/certificates", []string{"api"}},
	{"raftstore/state/view", []string{"api", "raftstore/buckets", "raftstore/certificates", "raftstore/drains", "raftstore/managed", "raftstore/nodes", "raftstore/passes", "raftstore/pools", "raftstore/processes", "raftstore/table", "raftstore/timers"}},
	{"raftstore/state/access", []string{"api", "raftstore/passes", "raftstore/state/view"}},
	{"raftstore/state/backups", []string{"api", "raftstore/buckets", "raftstore/state/view"}},
	{"raftstore/state/certify", []string{"api", "raftstore/certificates", "raftstore/state/view"}},
	{"raftstore/state", []string{"api", "raftstore/apps", "raftstore/buckets", "raftstore/canaries", "raftstore/certificates", "raftstore/drains", "raftstore/managed", "raftstore/nodes", "raftstore/passes", "raftstore/pools", "raftstore/processes", "raftstore/state/*", "raftstore/timers"}},
	{"raftstore/boltlog", nil},
	{"raftstore/keyring", []string{"api", "durable"}},
	{"raftstore/codec", []string{"api", "api/pb", "raftstore/processes", "raftstore/state"}},
	{"raftstore", []string{"api", "api/pb", "durable", "raftstore/*"}},
	{"server/steps/managed", []string{"api", "api/managed", "raftstore/managed", "raftstore/state"}},
	{"server/steps/pools", []string{"api", "api/pools", "raftstore/state"}},
	{"server/steps/targets", []string{"api", "raftstore/state"}},
	{"server/steps", []string{"api", "manifest/cron", "raftstore/state", "server/steps"}},
	{"server/aws", []string{"api", "api/managed", "api/pools", "awsjson", "manifest/links", "raftstore/managed", "raftstore/state", "server/provider", "server/steps/managed", "server/steps/targets"}},
	{"server/kms", []string{"api", "awsjson", "raftstore/keyring"}},
	{"server/backups", []string{"api", "api/pb", "manifest", "manifest/tools", "raftstore/state"}},
	{"server/bucket", []string{"api"}},
	{"server/lookup", []string{"api", "api/hostname", "raftstore/state"}},
	{"server/control", []string{"api", "api/endpoint", "api/hostname", "api/machine", "api/managed", "api/pb", "api/pools", "api/search", "durable/history", "manifest", "manifest/cron", "manifest/tools", "raftstore", "raftstore/managed", "raftstore/nodes", "raftstore/passes", "raftstore/state", "server/control/*", "server/lookup", "server/steps", "server/steps/canary", "server/steps/certificates", "server/steps/managed", "server/steps/rotation", "server/troubles"}},
	{"server/rest/shapes", []string{"api"}},
	{"server/rest/archives", []string{"api", "manifest"}},
	{"server/rest/conns", []string{"api"}},
	{"server/rest/prometheus", []string{"api", "api/client"}},
	{"server/rest/schemas", nil},
	{"server/rest/sockets", nil},
	{"server/rest/measures", []string{"api", "api/client", "server/rest/prometheus"}},
	{"server/rest", []string{"api", "api/client", "manifest", "server/rest/*"}},
	{"server/troubles", []string{"api", "api/pools", "raftstore/managed", "raftstore/state", "server/control/causes", "server/steps", "server/steps/*"}},
	{"server/counts", []string{"api", "raftstore", "raftstore/state", "server/steps/backups", "server/troubles"}},
	{"server/console", []string{"api", "api/client", "api/plain"}},
	{"server/dispatch", []string{"api", "api/managed", "api/pb", "manifest", "manifest/links", "raftstore", "raftstore/managed", "raftstore/nodes", "raftstore/processes", "raftstore/state"}},
	{"server/auth", []string{"api", "api/machine", "api/pb", "durable", "raftstore", "raftstore/passes", "raftstore/state"}},
	{"server/link", []string{"api", "api/machine", "raftstore", "raftstore/failover"}},
	{"server/gossip", []string{"api"}},
	{"server/registry/gate", nil},
	{"server/registry/peers", []string{"api"}},
	{"server/registry", []string{"api", "durable", "server/registry/*"}},
	{"server/forward", []string{"api", "api/machine", "api/pb"}},
	{"server/objects", []string{"api", "durable"}},
	{"server/provider", []string{"api", "api/pools", "raftstore/state", "server/steps/pools"}},
	{"server", []string{"api", "api/machine", "api/managed", "api/pb", "api/pools", "durable", "durable/history", "raftstore", "raftstore/*", "scheduler", "scheduler/whatif", "server/*"}},
	{"runtime/logfmt", nil},
	{"runtime/cgrouplock", nil},
	{"runtime/containerd", []string{"api", "runtime", "runtime/cgrouplock", "runtime/logfmt"}},
	{"runtime", []string{"api", "runtime", "runtime/*"}},
	{"agent/logs", []string{"api", "api/pb", "api/search", "runtime/logfmt"}},
	{"agent/drains", []string{"agent/drains/*", "api", "api/endpoint", "api/pb", "awsjson", "runtime/logfmt"}},
	{"agent/exec", []string{"api", "api/pb", "api/tree", "runtime"}},
	{"agent/build/archive", []string{"api"}},
	{"agent/build/stepnet", []string{"agent/dns/nameservers", "api"}},
	{"agent/build", []string{"agent/build/*", "agent/dns/nameservers", "api", "api/machine", "runtime/cgrouplock"}},
	{"agent/router", []string{"agent/router/*", "api", "durable", "runtime/logfmt"}},
	{"agent/health", []string{"api"}},
	{"agent/network", []string{"api"}},
	{"agent/dns/nameservers", nil},
	{"agent/dns", []string{"agent/dns/nameservers", "api"}},
	{"agent/fingerprint", []string{"api"}},
	{"agent/scrape", []string{"api", "durable/history"}},
	{"agent/meter", []string{"api", "runtime"}},
	{"agent/containers", []string{"api", "durable", "runtime"}},
	{"agent/tables", []string{"api", "api/pb"}},
	{"agent", []string{"api", "api/machine", "api/pb", "durable/history", "runtime", "runtime/logfmt", "agent/*"}},
	{"cmd/slipway/dotenv", nil},
	{"cmd/slipway", []string{"api", "api/client", "api/endpoint", "api/hostname", "api/managed", "api/plain", "api/pools", "api/search", "api/tree", "cmd/slipway/*", "durable", "manifest"}},
	{"cmd/sliplog", []string{"runtime/logfmt"}},
}

func within(pkg, folder string) bool { return pkg == folder || strings.HasPrefix(pkg, folder+"/") }

func TestImportDirections(t *testing.T) {
	for _, s := range tree(t) {
		if s.test {
			continue
		}
		var rule []string
		found := false
		for _, m := range may {
			if within(s.pkg, m.folder) {
				rule, found = m.imports, true
				break
			}
		}
		if !found {
			continue // cmd/slipwayd and e2e see everything
		}
		for _, path := range s.imports() {
			ours, ok := strings.CutPrefix(path, "slipway/")
			if !ok || ours == "api/pattern" && s.pkg != "api" { // which is like the standard library
				continue
			}
			allowed := slices.ContainsFunc(rule, func(r string) bool {
				folder, wild := strings.CutSuffix(r, "/*")
				return ours == r || wild && within(ours, folder)
			})
			if !allowed {
				t.Errorf("%s imports %s; %s may import %q", s.path, ours, s.pkg, rule)
			}
		}
	}
}

func TestSizes(t *testing.T) {
	for _, s := range tree(t) {
		if n := s.lines(s.file); n > fileMax {
			t.Errorf("%s has %d lines, the limit is %d", s.path, n, fileMax)
		}
		if s.test {
			continue
		}
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && s.lines(f) > functionMax {
				t.Errorf("%s: %s has %d lines, the limit is %d", s.path, f.Name.Name, s.lines(f), functionMax)
			}
		}
	}
}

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

// TestNothingInstalledNeedsTests: what is shipped imports nothing of e2e.
func TestNothingInstalledNeedsTests(t *testing.T) {
	for _, s := range tree(t) {
		if s.test || within(s.pkg, "e2e") {
			continue
		}
		for _, path := range s.imports() {
			if within(path, "slipway/e2e") {
				t.Errorf("%s imports %s", s.path, path)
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

func TestNamesOfPackages(t *testing.T) {
	for _, s := range tree(t) {
		if slices.Contains([]string{"utils", "util", "common", "helpers", "misc", "types", "models", "structs", "base"}, s.file.Name.Name) {
			t.Errorf("%s: package %s is not named for what it provides", s.path, s.file.Name.Name)
		}
	}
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
