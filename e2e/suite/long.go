package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// outcome is how a long test has ended.
type outcome string

const (
	passed  outcome = "passed"
	failed  outcome = "FAILED"
	skipped outcome = "skipped"
)

// record is the last run of a long test.
type record struct {
	Tree    string // the files that it has tested
	Outcome outcome
	Note    string // why it was skipped, or where its log is
	At      time.Time
	Took    time.Duration
}

// runLong runs the long tests that have not passed on this tree. Those that are asked for by name always run.
func runLong(all packages, name, part string, out io.Writer) error {
	jobs, err := choose(longJobs(all), name, part)
	if err != nil {
		return err
	}
	return runRecorded(jobs, all, name == "", out)
}

// runRecorded runs jobs, and prints a table of their results. With resume, it leaves out those that have passed on this
// tree.
func runRecorded(jobs []job, all packages, resume bool, out io.Writer) error {
	tree, err := treeHash()
	if err != nil {
		return err
	}
	for i, j := range jobs {
		if last := readRecord(j); resume && last.Tree == tree && last.Outcome == passed {
			continue
		}
		fmt.Fprintf(out, "== %d of %d: %s\n", i+1, len(jobs), j.name)
		began := time.Now()
		t, err := goTest(j, all, out)
		if err != nil {
			return err
		}
		r := record{Tree: tree, At: began, Took: time.Since(began)}
		r.Outcome, r.Note = judge(j, t)
		if err := writeRecord(j, r); err != nil {
			return err
		}
	}
	return table(jobs, out)
}

// choose returns the jobs whose names match a pattern, and of those a part such as 3/8. Both may be empty.
func choose(jobs []job, name, part string) (chosen []job, err error) {
	matches, err := regexp.Compile(name)
	if err != nil {
		return nil, fmt.Errorf("RUN=%s is no regular expression: %w", name, err)
	}
	var index, parts int
	part = cmp.Or(part, "1/1")
	_, err = fmt.Sscanf(part+"\n", "%d/%d\n", &index, &parts)
	if err != nil || index < 1 || index > parts {
		return nil, fmt.Errorf("PART=%s is no part; for the third of eight, write PART=3/8", part)
	}
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !matches.MatchString(j.name) })
	if len(jobs) == 0 {
		return nil, fmt.Errorf("no long test matches RUN=%s; see: go run ./e2e/suite list", name)
	}
	for i := index - 1; i < len(jobs); i += parts {
		chosen = append(chosen, jobs[i])
	}
	return chosen, nil
}

func judge(j job, t tally) (o outcome, note string) {
	switch {
	case len(t.failed) > 0:
		return failed, "see bin/logs/" + j.fileName() + ".log"
	case len(t.lacks) > 0:
		return skipped, strings.Join(slices.Sorted(maps.Keys(t.lacks)), "; ")
	}
	return passed, ""
}

// table prints how the jobs have ended, and the counts.
func table(jobs []job, out io.Writer) error {
	count := map[outcome]int{}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nTEST\tRESULT\tTOOK\tWHEN\tNOTE")
	for _, j := range jobs {
		r := readRecord(j)
		count[r.Outcome]++
		took, when := r.Took.Round(time.Second), r.At.Format("Jan 2 15:04")
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", j.name, r.Outcome, took, when, r.Note)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", count[passed], count[failed], count[skipped])
	if count[failed] > 0 {
		return errFailed
	}
	return nil
}

// treeHash names the files of the repository as they are, committed or not. Git gets an index and a place for objects
// of its own, so nothing in the repository changes.
func treeHash() (string, error) {
	dir, err := os.MkdirTemp("", "slipway-tree-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	cmd := exec.Command("sh", "-c", "git add --all && git write-tree")
	cmd.Env = append(os.Environ(), "GIT_INDEX_FILE="+filepath.Join(dir, "index"), "GIT_OBJECT_DIRECTORY="+dir)
	cmd.Stderr = os.Stderr
	hash, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("make long needs a clone, to know what has passed on these files: %w", err)
	}
	return strings.TrimSpace(string(hash)), nil
}

// readRecord returns an empty record for a job that has none that can be read. It then runs again.
func readRecord(j job) (r record) {
	b, err := os.ReadFile(filepath.Join(records, j.fileName()+".json"))
	if err != nil || json.Unmarshal(b, &r) != nil {
		return record{}
	}
	return r
}

func writeRecord(j job, r record) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(records, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(records, j.fileName()+".json"), b, 0o644)
}
