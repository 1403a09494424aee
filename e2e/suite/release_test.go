package main

import (
	"errors"
	"strings"
	"testing"
)

func TestTheReleaseCheckNamesLongTests(t *testing.T) {
	all, err := scan("../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := releaseJobs(all, releaseCheck); err != nil {
		t.Error(err)
	}
}

func TestAReleaseCheckPassesOnlyIfEveryTestDoes(t *testing.T) {
	enter(t, "x/x_test.go", `
func TestGood(t *testing.T) { need.Long(t) }
func TestBad(t *testing.T) { need.Long(t); t.Error("it is wrong") }
func TestLacks(t *testing.T) { need.Long(t); need.Missing(t, "a GPU") }
func TestQuick(t *testing.T) {}`)
	all, err := scan(".")
	if err != nil {
		t.Fatal(err)
	}
	for last, want := range map[string]string{
		"TestGood": "2 passed, 0 failed", "TestBad": "1 passed, 1 failed", "TestLacks": "1 passed, 1 failed",
		"TestQuick": "not a long test", "TestGone": "not a long test",
	} {
		var out strings.Builder
		stages := []stage{{name: "first", tests: []string{"x TestGood"}}, {name: "last", tests: []string{"x " + last}}}
		err := checkRelease(all, stages, "", &out)
		if err != nil && !errors.Is(err, errFailed) {
			out.WriteString(err.Error())
		}
		if (err == nil) != (last == "TestGood") || !strings.Contains(out.String(), want) {
			t.Errorf("with %s, the check ends with %v, and should say %q:\n%s", last, err, want, &out)
		}
	}
}
