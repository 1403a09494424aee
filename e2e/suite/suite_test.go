package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// enter makes a repository with package need and one more file, and enters it.
func enter(t *testing.T, path, text string) {
	t.Helper()
	need.Program(t, "git")
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "e2e/need"), os.DirFS("../need")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	t.Setenv("CI", "")
	logs, artifacts, corpus, records = absolute("bin/logs"), absolute("bin/artifacts"), absolute("bin/fuzz"), absolute("bin/long")
	write(t, "go.mod", "module slipway\ngo 1.27\n")
	write(t, ".gitignore", "/bin/\n")
	write(t, path, "package x\nimport (\"os\"; \"testing\"; \"slipway/e2e/need\")\nvar _, _ = need.Root, os.Exit\n"+text)
	if out, err := exec.Command("git", "init").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// prints runs the suite, which must end so and print these texts.
func prints(t *testing.T, want error, args string, texts ...string) string {
	t.Helper()
	var out strings.Builder
	if err := run(strings.Split(args, " "), &out); !errors.Is(err, want) {
		t.Errorf("%s ends with %v, not %v:\n%s", args, err, want, &out)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%s does not print %q:\n%s", args, text, &out)
		}
	}
	return out.String()
}

const ofEachKind = `
func TestQuick(t *testing.T) {}
func TestSlow(t *testing.T) { need.Time(t) }
func TestOnARack(t *testing.T) { need.Rack(t); go func() {}() }
func TestLong(t *testing.T) { need.Long(t) }
func TestLarger(t *testing.T) { _ = size() }
func TestPartlyLong(t *testing.T) { t.Run("part", func(t *testing.T) { need.Long(t) }) }
func TestProgram(t *testing.T) { _ = need.Parent(t, "UNSET") }
func TestBench(t *testing.T) { _ = need.Bench(t, "UNSET") }
func TestLacks(t *testing.T) { need.Missing(t, "a GPU: buy one") }
func size() int { return need.Size(1, 2) }
`

func TestEachTestHasATarget(t *testing.T) {
	enter(t, "server/x/x_test.go", ofEachKind)
	prints(t, nil, "list", "TestQuick test\n", "TestSlow ci\n", "TestOnARack ci\n", "TestLong long\n", "TestLarger test,long\n",
		"TestPartlyLong test,long\n", "TestProgram helper\n", "TestBench bench\n")
	prints(t, nil, "test", "Left to make ci: 2 tests", "Left to make long: 3 tests",
		"skip  server/x", "Skipped: server/x TestLacks: needs a GPU: buy one\n", "\n3 passed, 0 failed, 1 skipped\n")
	t.Setenv("CI", "true")
	prints(t, errFailed, "test", "needs a GPU", "Failed: server/x TestLacks\n", "\n3 passed, 1 failed, 0 skipped\n")
}

// TestCIRunsEachTestOnce: make test and make ci together run each test once, also if two packages use the same name. A
// package with goroutines runs under the race detector, apart from its racks.
func TestCIRunsEachTestOnce(t *testing.T) {
	enter(t, "server/x/x_test.go", ofEachKind+`
func TestComputes(t *testing.T) { need.NoRace(t) }
func TestPartlySlow(t *testing.T) { t.Run("part", func(t *testing.T) { need.Time(t) }) }`)
	write(t, "e2e/y/y_test.go", "package y\nfunc TestBusy(t *T) { need.Race(t) }\nfunc TestQuick(t *T) {}\nfunc FuzzIt(f *F) {}")
	all, err := scan(".")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, j := range slices.Concat(quickJobs(all, true), ciJobs(all, 7)) {
		for _, test := range j.only {
			got = append(got, fmt.Sprint(j.target, " ", test.pkg, " ", test.name, " ", slices.Contains(j.flags, "-race")))
		}
	}
	want := []string{
		"test server/x TestComputes false", "test server/x TestQuick true", "test server/x TestLarger true",
		"test server/x TestPartlyLong true", "test server/x TestLacks true",
		"ci e2e/y TestBusy true", "ci server/x TestSlow true", "ci server/x TestPartlySlow true",
		"ci e2e/y TestQuick false", "ci e2e/y FuzzIt false", "ci server/x TestOnARack false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("CI runs\n%s\nnot\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestANameSelectsATestOnlyInItsOwnPackage(t *testing.T) {
	enter(t, "x/x_test.go", `
func TestFirst(t *testing.T) { need.Time(t) }
func TestSecond(t *testing.T) { t.Error("it belongs to make test") }`)
	write(t, "e2e/y/y_test.go", "package y\nimport \"testing\"\nfunc TestSecond(t *testing.T) {}")
	prints(t, nil, "ci", "\n2 passed, 0 failed, 0 skipped\n")
}

func TestThePartsOfAJobRunEachTestOnce(t *testing.T) {
	enter(t, "e2e/bubble/x_test.go", `
func TestA(t *testing.T) { need.Time(t) }
func TestB(t *testing.T) { t.Error("in another part") }
func TestC(t *testing.T) {}
func TestD(t *testing.T) {}`)
	prints(t, errFailed, "ci", "in another part", "\n3 passed, 1 failed, 0 skipped\n")
}

func TestWhatIsNoPass(t *testing.T) {
	for says, text := range map[string]string{
		"it is wrong":           `func TestIt(t *testing.T) { t.Run("part", func(t *testing.T) { t.Error("it is wrong") }) }`,
		"no target runs it":     `func TestIt(t *testing.T) { t.Skip("later") }`,
		"undefined: nothing":    `func TestIt(t *testing.T) { nothing() }`,
		"last words":            `func TestIt(t *testing.T) { println("last words"); os.Exit(3) }`,
		"140 more lines are in": `func TestIt(t *testing.T) { for range 199 { t.Error("again") } }`,
	} {
		t.Run(says, func(t *testing.T) {
			enter(t, "x/x_test.go", text)
			prints(t, errFailed, "test", says, "\n0 passed, 1 failed, 0 skipped\n")
		})
	}
}

func TestLongGoesOnAndContinues(t *testing.T) {
	enter(t, "x/x_test.go", `
func TestFirst(t *testing.T) { need.Long(t); if os.Getenv("MENDED") == "" { t.Fatal("broken") } }
func TestSecond(t *testing.T) { if need.Size(1, 2) != 2 { t.Fatal("small") } }
`)
	prints(t, errFailed, "long", "x TestFirst   FAILED", "x TestSecond  passed", "\n1 passed, 1 failed, 0 skipped\n")
	t.Setenv("MENDED", "yes")
	if out := prints(t, nil, "long", "1 of 2: x TestFirst", "\n2 passed"); strings.Contains(out, "2 of 2") {
		t.Errorf("what has passed runs again:\n%s", out)
	}
	prints(t, nil, "long Second", "1 of 1: x TestSecond")
	write(t, "README", "another tree")
	prints(t, nil, "long  1/2", "1 of 1: x TestFirst", "\n1 passed")
}

func TestPartsCoverAll(t *testing.T) {
	jobs := []job{{name: "a"}, {name: "b"}, {name: "c"}, {name: "d"}}
	names := ""
	for _, part := range []string{"1/3", "2/3", "3/3"} {
		chosen, err := choose(jobs, "", part)
		if err != nil {
			t.Fatal(err)
		}
		for _, j := range chosen {
			names += j.name
		}
	}
	if names != "adbc" {
		t.Errorf("the parts have %q", names)
	}
	for _, bad := range [][2]string{{"", "0/3"}, {"", "4/3"}, {"", "3"}, {"", "1/3x"}, {"(", ""}, {"z", ""}} {
		if _, err := choose(jobs, bad[0], bad[1]); err == nil {
			t.Errorf("RUN=%s PART=%s is accepted", bad[0], bad[1])
		}
	}
}

func TestSkipsAreCountedByPackage(t *testing.T) {
	var sum tally
	sum.lack("needs root", "b TestOne", "a TestTwo", "b TestThree")
	var out strings.Builder
	if err := sum.end("", &out); err != nil || !strings.Contains(out.String(), "and 2 more: needs root\n         in a (1), b (2)\n") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
