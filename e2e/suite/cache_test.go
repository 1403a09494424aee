package main

import (
	"strings"
	"testing"
)

// TestOnlyUnchangedResultsAreCached: Go cannot see that the input of a program has changed, so the test that starts the
// program must run again. In CI, all tests run.
func TestOnlyUnchangedResultsAreCached(t *testing.T) {
	enter(t, "pure/x_test.go", `func TestPure(t *testing.T) {}`)
	write(t, "script/check.sh", "exit 0")
	write(t, "script/x_test.go", `package x
import ("os/exec"; "testing")
func TestScript(t *testing.T) { if exec.Command("sh", "check.sh").Run() != nil { t.Error("the script fails") } }`)
	prints(t, nil, "test", "\n2 passed, 0 failed")
	write(t, "script/check.sh", "exit 1")
	prints(t, errFailed, "test", " cached\n", "the script fails", "\n1 passed, 1 failed")
	t.Setenv("CI", "true")
	if out := prints(t, errFailed, "test"); strings.Contains(out, " cached\n") {
		t.Errorf("CI has used the cache:\n%s", out)
	}
}
