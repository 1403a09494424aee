package tidy

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"

	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// TestReleasedPackages: programs that import packages of a released version also compile with the current ones.
func TestReleasedPackages(t *testing.T) {
	need.Time(t) // it compiles the packages of each release
	today := packages(t, "../..")
	for _, r := range programs.Releases() {
		t.Run(r.Version, func(t *testing.T) { compatible(t, packages(t, r.Tree(t)), today) })
	}
}

func compatible(t *testing.T, old, today map[string]*types.Package) {
	for path, was := range old {
		is := today[path]
		if is == nil {
			t.Errorf("package %s is gone; programs written against the released version import it", path)
			continue
		}
		for _, c := range apidiff.Changes(was, is).Changes {
			if !c.Compatible && !grown(c.Message) {
				t.Errorf("package %s: %s; programs written against the released version would not compile", path, c.Message)
			}
		}
	}
}

// grown reports whether a change only adds a method to the client interface of a gRPC service. That breaks no program,
// because only generated code implements these interfaces.
func grown(change string) bool {
	return strings.Contains(change, "Client.") && strings.HasSuffix(change, ": added")
}

// packages type-checks the packages of a tree that others may import.
func packages(t *testing.T, root string) map[string]*types.Package {
	t.Helper()
	// With -trimpath, the build cache also works for copies of a tree in other directories.
	list := exec.Command("go", "list", "-trimpath", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}} {{.DepOnly}}", "./api/...", "./manifest/...")
	list.Dir = root
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	list.Stderr = t.Output()
	text, err := list.Output()
	if err != nil {
		t.Fatalf("go list in %s: %v", root, err)
	}
	compiled, named := map[string]string{}, []string{}
	for line := range strings.Lines(string(text)) {
		var path, file string
		var depOnly bool
		if _, err := fmt.Sscan(line, &path, &file, &depOnly); err != nil {
			continue // unsafe has no file
		}
		compiled[path] = file
		if !depOnly && !strings.Contains(path, "/internal/") {
			named = append(named, path)
		}
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	out := map[string]*types.Package{}
	for _, path := range named {
		if out[path], err = from.Import(path); err != nil {
			t.Fatal(err)
		}
	}
	if len(out) == 0 {
		t.Fatalf("no packages in %s", root)
	}
	return out
}
