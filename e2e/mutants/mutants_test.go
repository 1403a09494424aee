package mutants

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"slipway/e2e/need"
)

var only = flag.String("mutant", "", "try this one only")

// TestMutants requires that each bug makes its test fail, and that what failed passes without the bug.
func TestMutants(t *testing.T) {
	need.Long(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	list, err := overlay(root, dir)
	if err != nil {
		t.Fatal(err)
	}
	tests := map[string]string{} // by package
	var (
		mu    sync.Mutex
		finds = map[Finder]bool{} // what failed with a bug
	)
	t.Run("bug", func(t *testing.T) {
		for i, m := range Mutants {
			if *only != "" && m.Name != *only {
				continue
			}
			if tests[m.Package] == "" {
				tests[m.Package] = filepath.Join(dir, fmt.Sprintf("%d.test", i))
				if err := build(root, list, m.Package, tests[m.Package]); err != nil {
					t.Fatal(err)
				}
			}
			program := tests[m.Package]
			t.Run(m.Name, func(t *testing.T) {
				t.Parallel()
				out, found := m.find(root, program, i+1)
				if !found {
					t.Fatalf("%s %s %s does not find it", m.Package, m.Run, m.Args)
				}
				by := m.failed(out)
				t.Logf("found by %s %s", by.Run, by.Args)
				mu.Lock()
				defer mu.Unlock()
				finds[by] = true
			})
		}
	})
	for f := range finds {
		t.Run("no bug, "+f.Package+" "+f.Run+" "+f.Args, func(t *testing.T) {
			t.Parallel()
			out, failed := f.find(root, tests[f.Package], 0)
			if failed || strings.Contains(out, "no tests to run") {
				t.Fatalf("it does not pass without a bug:\n%s", out)
			}
		})
	}
}

// find runs the test with one bug enabled, or with none if bug is 0.
func (f Finder) find(root, tests string, bug int) (out string, failed bool) {
	limit := "-test.timeout=3m"
	if bug == 0 { // nothing ends it early
		limit = "-test.timeout=10m"
	}
	cmd := exec.Command(tests, append([]string{limit, "-test.run", f.Run}, strings.Fields(f.Args)...)...)
	cmd.Dir = filepath.Join(root, f.Package)
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", bugVariable, bug))
	b, err := cmd.CombinedOutput()
	return string(b), err != nil
}

var (
	failedTest = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)
	failedCase = regexp.MustCompile(`To reproduce, specify .*(-rapid\.seed=\d+)`)
)

// failed returns the part of the test that failed: one seed of the simulator, or one case of a property.
func (f Finder) failed(out string) Finder {
	name := ""
	for _, m := range failedTest.FindAllStringSubmatch(out, -1) {
		if len(m[1]) > len(name) { // a test fails with each test within it
			name = m[1]
		}
	}
	if name != "" {
		f.Run = "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	}
	if m := failedCase.FindStringSubmatch(out); m != nil {
		f.Args = m[1] + " -rapid.nofailfile -rapid.checks 1"
	}
	return f
}

// TestTableIsTrue: the text that a bug replaces still occurs exactly once in its file, and inside a function. There are
// at least 25 bugs.
func TestTableIsTrue(t *testing.T) {
	if _, err := overlay("../..", t.TempDir()); err != nil {
		t.Error(err)
	}
	if len(Mutants) < 25 {
		t.Errorf("%d bugs, want 25 at least", len(Mutants))
	}
	names := map[string]bool{}
	for _, m := range Mutants {
		if names[m.Name] {
			t.Errorf("%q is there twice", m.Name)
		}
		names[m.Name] = true
		b, err := os.ReadFile(filepath.Join("../..", m.File))
		if err != nil {
			t.Error(err)
			continue
		}
		if n := strings.Count(string(b), m.Old); n != 1 || m.Old == m.New {
			t.Errorf("%q: the text is %d times in %s", m.Name, n, m.File)
		}
	}
}
