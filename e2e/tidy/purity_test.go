package tidy

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// decides reports whether a file holds decisions. It is pure, and so is every package of ours that it can call.
func decides(s *source) bool {
	folders := []string{"scheduler", "raftstore/state", "server/steps", "server/troubles", "agent/router/outliers"}
	return strings.HasPrefix(s.path, "agent/next") ||
		!strings.HasSuffix(s.pkg, "test") && slices.ContainsFunc(folders, func(f string) bool { return within(s.pkg, f) })
}

// outside are the libraries that lead to the machine, the network or random numbers, with the packages below them.
var outside = []string{"context", "crypto/rand", "log", "math/rand", "net", "os", "path/filepath", "runtime", "sync", "syscall"}

// harmless matches the names of these libraries that only compute.
var harmless = regexp.MustCompile(`^(net/netip\..*|net/url\..*|net\.(Join|Split)HostPort|net/http\.Status.*|` +
	`net/textproto\.CanonicalMIMEHeaderKey|path/filepath\.IsAbs|sync\.OnceValue|sync/atomic\.Pointer)$`)

// clock matches the names that read the clock or the time zone of the machine.
var clock = regexp.MustCompile(`^time\.(Now|Since|Until|After|AfterFunc|Sleep|Tick|NewTimer|NewTicker|Local)$`)

// pureFiles returns the files that decide, and those of all packages that they import, directly or not.
func pureFiles(all []*source) []*source {
	all = slices.DeleteFunc(slices.Clone(all), func(s *source) bool { return s.test })
	reached := map[string]bool{}
	pure := func(s *source) bool { return decides(s) || reached[s.pkg] }
	for known := -1; known < len(reached); {
		known = len(reached)
		for _, s := range all {
			for _, path := range s.imports() {
				if ours, ok := strings.CutPrefix(path, "slipway/"); ok && pure(s) {
					reached[ours] = true
				}
			}
		}
	}
	return slices.DeleteFunc(all, func(s *source) bool { return !pure(s) })
}

// effects lists what a file does besides computing.
func (s *source) effects() (out []string) {
	libraries := map[string]string{}
	for _, i := range s.file.Imports {
		library, _ := strconv.Unquote(i.Path.Value) // the parser has accepted it
		name := path.Base(strings.TrimSuffix(library, "/v2"))
		if i.Name != nil {
			name = i.Name.Name
		}
		libraries[name] = library
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			out = append(out, fmt.Sprintf("%s starts a goroutine", s.set.Position(n.Pos())))
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			if !ok || x.Obj != nil { // a variable
				break
			}
			library := libraries[x.Name]
			name := library + "." + n.Sel.Name
			leaves := slices.ContainsFunc(outside, func(o string) bool { return within(library, o) })
			if leaves && !harmless.MatchString(name) || clock.MatchString(name) {
				out = append(out, fmt.Sprintf("%s uses %s", s.set.Position(n.Pos()), name))
			}
		}
		return true
	})
	return out
}

func TestPureCodeDoesNothing(t *testing.T) {
	for _, s := range pureFiles(tree(t)) {
		for _, effect := range s.effects() {
			t.Errorf("%s, but pure functions can call it", effect)
		}
	}
}

// TestEffectsAreFound adds an effect to a package that Apply calls, or that such a package calls.
func TestEffectsAreFound(t *testing.T) {
	for pkg, code := range map[string]string{
		"raftstore/state":       `import "time"; var _ = time.Now()`,
		"raftstore/state/table": `import clock "time"; var _ = clock.Now()`,
		"api/managed":           `import "math/rand/v2"; var _ = rand.Int()`,
		"api/pools":             `import "os/exec"; var _ = exec.Command("date")`,
		"api":                   `import "net/http"; var _, _ = http.Get("")`,
		"manifest/cron":         `func init() { go print() }`,
	} {
		added := &source{path: pkg + "/added.go", pkg: pkg, set: token.NewFileSet()}
		var err error
		if added.file, err = parser.ParseFile(added.set, added.path, "package p; "+code, 0); err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(pureFiles(append(slices.Clone(tree(t)), added)), added) || len(added.effects()) != 1 {
			t.Errorf("%s in %s is not found: %q", code, pkg, added.effects())
		}
	}
}
