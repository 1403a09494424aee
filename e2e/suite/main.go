// Suite runs the tests of make test, make ci and make long. Which tests those are, it reads from their files: each says
// what it needs with package need.
//
//	suite test [race]        the quick tests and the life of one app; race adds the race detector where it applies
//	suite ci                 slow tests, short tests on racks, a minute of fuzzing
//	suite long [RUN [PART]]  the long tests, or those whose names match, or a part of them such as 3/8
//	suite long release       the long tests that must pass before a release
//	suite list               each test with its targets
//
// scan.go reads the tests, plan.go makes jobs of them, and gotest.go runs a job. All output of go test is kept in
// bin/logs; the terminal gets a line for each package, and the end of what failed.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		if !errors.Is(err, errFailed) {
			fmt.Fprintln(os.Stderr, "suite:", err)
		}
		os.Exit(1)
	}
}

// errFailed is the end of a run that has printed its failures.
var errFailed = errors.New("tests have failed")

func run(args []string, out io.Writer) error {
	args = append(args, "", "", "")
	all, err := scan(".")
	if err != nil {
		return err
	}
	switch args[0] {
	case "test":
		return runJobs(quickJobs(all, args[1] == "race"), all, leftOver(all), out)
	case "ci":
		return runJobs(ciJobs(all, commits()), all, "", out)
	case "long":
		if args[1] == "release" {
			return checkRelease(all, releaseCheck, args[2], out)
		}
		return runLong(all, args[1], args[2], out)
	case "list":
		for _, t := range all.tests() {
			fmt.Fprintln(out, t.pkg, t.name, t.targets())
		}
		return nil
	}
	return fmt.Errorf("no target %q; there are test, ci, long and list", args[0])
}

// runJobs runs all jobs, also after a failure. It ends with a remark and the counts.
func runJobs(jobs []job, all packages, remark string, out io.Writer) error {
	var sum tally
	for _, j := range jobs {
		fmt.Fprintf(out, "== %s, from %s\n", j.name, time.Now().Format(time.TimeOnly))
		t, err := inParts(j, all, out)
		if err != nil {
			return err
		}
		sum.add(t)
	}
	return sum.end(remark, out)
}

// commits returns the length of the history, or 0 without one. It chooses what a run of CI fuzzes.
func commits() int {
	out, _ := exec.Command("git", "rev-list", "--count", "HEAD").Output()
	n, _ := strconv.Atoi(strings.TrimSpace(string(out)))
	return n
}
