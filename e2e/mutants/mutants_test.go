package mutants

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

var only = flag.String("mutant", "", "try only the bugs with these names")

// TestMutants requires that each bug makes a test of CI fail, and that this test passes without the bug.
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
	programs := map[string]string{} // the tests, by package
	finders := map[Finder]bool{}
	for i, m := range Mutants {
		if *only != "" && !strings.Contains(*only, m.Name) {
			continue
		}
		if programs[m.Package] == "" {
			programs[m.Package] = filepath.Join(dir, fmt.Sprintf("%d.test", i))
			if err := build(root, list, m.Package, programs[m.Package]); err != nil {
				t.Fatal(err)
			}
		}
		finders[m.Finder] = true
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			if out, failed := m.run(t, root, programs[m.Package], i+1); !failed {
				t.Errorf("%s %s does not find it:\n%s", m.Package, m.Test, out)
			}
		})
	}
	for f := range finders {
		t.Run("no bug, "+f.Package+" "+f.Test, func(t *testing.T) {
			t.Parallel()
			if out, failed := f.run(t, root, programs[f.Package], 0); failed {
				t.Errorf("it does not pass without a bug:\n%s", out)
			}
		})
	}
}

// run runs the test as CI does, with one bug enabled, or with none if bug is 0. It ends at the first failure: a
// rack with a bug may keep the simulator busy for minutes.
func (f Finder) run(t *testing.T, root, program string, bug int) (out string, failed bool) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "-test.v=test2json", "-test.parallel=1",
		"-test.run=^"+strings.ReplaceAll(f.Test, "/", "$/^")+"$")
	cmd.Dir = filepath.Join(root, f.Package)
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", bugVariable, bug), need.LongVariable+"=",
		"RAPID_SEED=1", "RAPID_SHRINKTIME=1ms", "RAPID_NOFAILFILE=true", "TMPDIR="+scratch(t))
	out, failed, err := untilFailure(cmd)
	if err != nil {
		t.Fatal(err)
	}
	if ctx.Err() != nil {
		t.Fatalf("%s %s does not end", f.Package, f.Test)
	}
	return out, failed
}

// scratch returns a directory for what a killed test leaves. That of t.TempDir is too long for the paths of sockets.
func scratch(t *testing.T) string {
	dir, err := os.MkdirTemp("", "slm")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// untilFailure runs a test program, and kills it when it reports a failure in the format of -test.v=test2json. With
// -test.failfast, all parallel subtests would still run.
func untilFailure(cmd *exec.Cmd) (out string, failed bool, err error) {
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return "", false, err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return "", false, err
	}
	var all strings.Builder
	for lines := bufio.NewReader(pipe); ; {
		line, err := lines.ReadString('\n')
		line, marked := strings.CutPrefix(line, "\x16")
		all.WriteString(line)
		if marked && strings.HasPrefix(line, "--- FAIL") {
			_ = cmd.Process.Kill() // it may have ended
		}
		if err != nil {
			return all.String(), cmd.Wait() != nil, nil
		}
	}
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
