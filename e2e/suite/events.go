package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/e2e/need"
)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// tally is how tests have ended.
type tally struct {
	passed int
	failed []string            // package and name
	causes []string            // the first lines of their messages
	lacks  map[string][]string // the tests that were skipped, by what they need
}

func (t *tally) add(other tally) {
	t.passed += other.passed
	t.failed = append(t.failed, other.failed...)
	t.causes = append(t.causes, other.causes...)
	for what, tests := range other.lacks {
		t.lack(what, tests...)
	}
}

func (t *tally) lack(what string, tests ...string) {
	if t.lacks == nil {
		t.lacks = map[string][]string{}
	}
	t.lacks[what] = append(t.lacks[what], tests...)
}

// end prints what has not passed, a remark, and the counts.
func (t *tally) end(remark string, out io.Writer) error {
	fmt.Fprintln(out)
	skipped := 0
	for _, what := range slices.Sorted(maps.Keys(t.lacks)) {
		tests := t.lacks[what]
		skipped += len(tests)
		more := ""
		if len(tests) > 1 {
			more = fmt.Sprintf(" and %d more", len(tests)-1)
		}
		fmt.Fprintf(out, "Skipped: %s%s: %s\n", tests[0], more, what)
		if len(tests) > 1 {
			fmt.Fprintf(out, "         in %s\n", countByPackage(tests))
		}
	}
	for _, line := range t.causes {
		fmt.Fprintln(out, line)
	}
	for _, name := range t.failed {
		fmt.Fprintln(out, "Failed:", name)
	}
	fmt.Fprintf(out, "%s%d passed, %d failed, %d skipped\n", remark, t.passed, len(t.failed), skipped)
	if len(t.failed) > 0 {
		return errFailed
	}
	return nil
}

// countByPackage lists the packages of some tests, each with how many of them it has.
func countByPackage(tests []string) string {
	counts := map[string]int{}
	for _, test := range tests {
		pkg, _, _ := strings.Cut(test, " ")
		counts[pkg]++
	}
	var parts []string
	for _, pkg := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s (%d)", pkg, counts[pkg]))
	}
	return strings.Join(parts, ", ")
}

// reader turns the events of one job into a tally, and a line for each package.
type reader struct {
	tally
	target  target
	tests   map[place]test
	log     string // the file with all output
	out     io.Writer
	said    map[place][]string // by the tests that have not ended, and by their packages
	blamed  map[string]bool    // packages with a test that has failed
	lacking map[string]bool    // packages with a test that lacks something
}

// place is a test, a subtest, or without a name a package.
type place struct{ pkg, name string }

func (p place) String() string { return strings.TrimSpace(p.pkg + " " + p.name) }

// top returns the test of which a subtest is a part.
func (p place) top() place {
	name, _, _ := strings.Cut(p.name, "/")
	return place{p.pkg, name}
}

func newReader(in target, all packages, log string, out io.Writer) *reader {
	r := &reader{target: in, log: log, out: out, lacking: map[string]bool{}}
	r.tests, r.said, r.blamed = map[place]test{}, map[place][]string{}, map[string]bool{}
	for _, t := range all.tests() {
		r.tests[place{t.pkg, t.name}] = t
	}
	return r
}

func (r *reader) read(events io.Reader, log io.Writer) error {
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			e = event{Action: "build-output", Output: lines.Text() + "\n"}
		}
		if _, err := io.WriteString(log, e.Output); err != nil {
			return err
		}
		r.hear(e)
	}
	return lines.Err()
}

// framing matches the lines with which go test says which test speaks.
var framing = regexp.MustCompile(`^\s*(=== |--- (PASS|SKIP):)`)

func (r *reader) hear(e event) {
	at := place{strings.TrimPrefix(e.Package, "slipway/"), e.Test}
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
		return
	case "output":
		if !framing.MatchString(e.Output) {
			r.said[at] = append(r.said[at], e.Output)
		}
		return
	case "pass":
		if at.name == "" {
			fmt.Fprintf(r.out, "%-5s %-32s %8s\n", r.verdict(at.pkg), at.pkg, r.duration(at, e))
		} else if at == at.top() {
			r.passed++
		}
	case "skip":
		if at.name != "" {
			r.skip(at)
		}
	case "fail":
		r.fail(at)
	default:
		return
	}
	delete(r.said, at)
}

// duration says how long the tests of a package ran, or that their result comes from Go's cache.
func (r *reader) duration(at place, e event) string {
	if said := r.said[at]; len(said) > 0 && strings.Contains(said[len(said)-1], "\t(cached)") {
		return "cached"
	}
	return fmt.Sprintf("%.1f s", e.Elapsed)
}

// verdict returns the word for a package in which nothing has failed.
func (r *reader) verdict(pkg string) string {
	if r.lacking[pkg] {
		return "skip"
	}
	return "ok"
}

// fail shows the end of what a test has said. A package that fails by itself has crashed or run out of time, and the
// tests that have not ended know more.
func (r *reader) fail(at place) {
	if at.name != "" {
		r.show(at)
		r.noteCauses(at)
		r.blamed[at.pkg] = true
		if at == at.top() {
			r.failed = append(r.failed, at.String())
		}
		return
	}
	for other := range r.said {
		if other.pkg == at.pkg && (other != at || !r.blamed[at.pkg]) {
			r.show(other)
		}
	}
	if !r.blamed[at.pkg] {
		r.failed = append(r.failed, at.String())
	}
	fmt.Fprintln(r.out, "FAIL ", at.pkg)
}

// show prints a screen of what a test has said: its first lines, which have the cause, and its last.
func (r *reader) show(at place) {
	const half = 30
	lines := r.said[at]
	if len(lines) > 2*half {
		gap := fmt.Sprintf("    … %d more lines are in %s\n", len(lines)-2*half, r.log)
		lines = slices.Concat(lines[:half], []string{gap}, lines[len(lines)-half:])
	}
	fmt.Fprintf(r.out, "----- %s\n%s", at, strings.Join(lines, ""))
}

// noteCauses keeps some messages of a test for the end of the output, which is often all that a reader has.
func (r *reader) noteCauses(at place) {
	messages := slices.DeleteFunc(slices.Clone(r.said[at]), func(line string) bool { return !logged.MatchString(line) })
	for _, line := range messages[max(0, len(messages)-4):] {
		r.causes = append(r.causes, fmt.Sprintf("%s: %.300s", at.name, strings.TrimSpace(line)))
	}
}

// logged matches a message of a test, and has its first line.
var logged = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

// skip accepts only the skips of package need, and only if the target that they name runs the test.
func (r *reader) skip(at place) {
	why := ""
	for _, line := range r.said[at] {
		if m := logged.FindStringSubmatch(line); m != nil {
			why = m[1]
		}
	}
	t := r.tests[at.top()]
	switch {
	case strings.HasPrefix(why, need.Lacks):
		r.lack(why, at.String())
		r.lacking[at.pkg] = true
	case strings.HasPrefix(why, need.LeftToCI) && t.home == inCI && r.target == inTest:
	case strings.HasPrefix(why, need.LeftToLong) && t.inLong:
	case strings.HasPrefix(why, need.LeftToBench) && (t.home == inBench || at != at.top()):
	case strings.HasPrefix(why, need.NoTest) && t.home == inOther:
	default:
		r.failed = append(r.failed, fmt.Sprintf(
			"%s is skipped (%s), and no target runs it; say what it needs in its Test function, with e2e/need", at, why))
	}
}
