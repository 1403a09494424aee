package main

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"slipway/e2e/need"
)

// job is one run of go test.
type job struct {
	name     string
	target   target
	flags    []string // of go test
	packages []string // in the order in which they start
	only     []test   // if set, no other tests of these packages run
	parts    int      // how many processes share these tests; 0 means one
	args     []string // of the test program
	env      []string
}

// sameCases gives properties the same cases in each run. make long looks for new ones.
const sameCases = "RAPID_SEED=1"

// together lets more packages run at once than there are processors, because many tests wait most of the time.
func together() string { return fmt.Sprint("-p=", runtime.NumCPU()+1) }

// quickJobs are those of make test. With race, as in CI, they run the same tests, but under the race detector where
// that applies.
func quickJobs(all packages, race bool) []job {
	plain := all.having(func(t test) bool { return t.home == inTest })
	jobs := []job{{name: "quick tests", packages: packagesOf(plain)}} // -short selects them, so that Go can cache results
	if race {
		raced, plain := all.splitByRace(inTest)
		jobs = []job{named("quick tests", plain), underRace(named("quick tests, race detector", raced))}
	}
	for i := range jobs {
		jobs[i].target = inTest
		jobs[i].packages = startEarly(jobs[i].packages, "e2e/life")
		jobs[i].flags = append(jobs[i].flags, "-short", together(), "-timeout=30m")
		jobs[i].env = append(jobs[i].env, sameCases)
	}
	return slices.DeleteFunc(jobs, job.isEmpty)
}

func (j job) isEmpty() bool { return len(j.packages) == 0 }

// startEarly moves a package with one long test forward in a list. At the end, it would run alone. At the very start,
// it would compile the programs while go test compiles the same packages.
func startEarly(paths []string, path string) []string {
	at := slices.Index(paths, path)
	if at < 0 {
		return paths
	}
	rest := slices.Delete(paths, at, at+1)
	return slices.Insert(rest, len(rest)/4, path)
}

// leftOver says what make test leaves to the other targets.
func leftOver(all packages) string {
	ci := all.having(func(t test) bool { return t.home == inCI })
	long := all.having(func(t test) bool { return t.inLong })
	return fmt.Sprintf("Left to make ci: %d tests that need a rack or time, the linter, fuzzing.\n"+
		"Left to make long: %d tests and benchmarks that take minutes.\n", len(ci), len(long))
}

// builder is the package whose tests build the programs of all versions. They run before any rack: each daemon of a
// rack has a session of its own, so the kernel gives it as much processor time as all compilers together.
const builder = "e2e/programs"

// simulated are the packages with racks in virtual time. Their tests only compute, mostly one after the other. Beside
// real racks they would starve like the compilers, and then run alone on one processor.
var simulated = []string{"e2e/bubble", "cmd/slipwayd/sim"}

// ciJobs are those of make ci. turn chooses what is fuzzed.
func ciJobs(all packages, turn int) []job {
	raced, plain := all.splitByRace(inCI)
	take := func(paths ...string) (taken []test) {
		wanted := func(t test) bool { return slices.Contains(paths, t.pkg) }
		taken = slices.DeleteFunc(slices.Clone(plain), func(t test) bool { return !wanted(t) })
		plain = slices.DeleteFunc(plain, wanted)
		return taken
	}
	programs, virtual := named("programs", take(builder)), named("racks in virtual time", take(simulated...))
	virtual.parts = runtime.NumCPU() + 1
	jobs := []job{underRace(named("slow tests, race detector", raced)), programs, virtual,
		named("racks and slow tests", plain)}
	for i := range jobs {
		jobs[i].target = inCI
		jobs[i].flags = append(jobs[i].flags, together(), "-timeout=55m")
		jobs[i].env = append(jobs[i].env, sameCases)
	}
	fuzzers := all.having(func(t test) bool { return t.is("Fuzz") })
	const atOnce = 3 // of 20 seconds each
	for i := range min(atOnce, len(fuzzers)) {
		jobs = append(jobs, fuzzing(fuzzers[(turn*atOnce+i)%len(fuzzers)], inCI))
	}
	return slices.DeleteFunc(jobs, job.isEmpty)
}

// splitByRace returns the tests of a target that CI runs under the race detector, and the others. The detector does not
// see into the programs of a real rack.
func (all packages) splitByRace(in target) (raced, plain []test) {
	for _, p := range all {
		for _, t := range p.tests {
			switch {
			case t.home != in:
			case t.race || p.racedWhole() && !t.rack && !t.noRace:
				raced = append(raced, t)
			default:
				plain = append(plain, t)
			}
		}
	}
	return raced, plain
}

// racedWhole reports whether CI runs all tests of a package under the race detector. The tests below cmd, e2e and
// the other folders mostly drive programs, which the detector does not see.
func (p pkg) racedWhole() bool {
	top, _, _ := strings.Cut(p.path, "/")
	product := slices.Contains([]string{"agent", "api", "raftstore", "runtime", "server"}, top)
	return product && p.goroutines && !p.racedInPart()
}

func (p pkg) racedInPart() bool {
	return slices.ContainsFunc(p.tests, func(t test) bool { return t.race })
}

// longJobs are those of make long, one for each test. Then come the jobs that repeat quick tests more thoroughly.
func longJobs(all packages) (jobs []job) {
	for _, p := range all {
		for _, t := range p.tests {
			if t.inLong && !t.is("Benchmark") {
				jobs = append(jobs, longTest(t))
			}
		}
	}
	for _, p := range all {
		one := []string{p.path}
		if p.racedInPart() {
			jobs = append(jobs, underRace(job{name: p.path + " race", packages: one}))
		}
		if p.properties {
			jobs = append(jobs, job{name: p.path + " properties", flags: []string{"-short"}, packages: one,
				env: []string{"RAPID_CHECKS=1000"}})
		}
		if slices.ContainsFunc(p.tests, func(t test) bool { return t.is("Benchmark") }) {
			jobs = append(jobs, job{name: p.path + " benchmarks", flags: []string{"-run=^$", "-bench=.", "-benchtime=1x"},
				packages: one})
		}
	}
	for _, t := range all.having(func(t test) bool { return t.is("Fuzz") }) {
		jobs = append(jobs, fuzzing(t, inLong))
	}
	for i := range jobs {
		jobs[i].target = inLong
		jobs[i].flags = append(jobs[i].flags, "-timeout=3h")
	}
	return jobs
}

func longTest(t test) job {
	j := atLength(named(t.pkg+" "+t.name, []test{t}))
	if t.noRace {
		return underRace(j)
	}
	return j
}

// atLength lets a job run long tests, and the others at their larger size.
func atLength(j job) job {
	j.flags = append(j.flags, "-parallel=5", "-artifacts", "-outputdir="+artifacts)
	j.env = append(j.env, need.LongVariable+"=1")
	return j
}

// named returns a job for certain tests.
func named(name string, tests []test) job {
	return job{name: name, only: tests, packages: packagesOf(tests)}
}

// largeLibraries take long to compile, and tests spend little time in them.
var largeLibraries = []string{
	"github.com/aws", "github.com/chromedp", "github.com/containerd", "github.com/minio", "github.com/moby",
	"github.com/prometheus", "go.opentelemetry.io",
}

// underRace turns the race detector on. It does not watch scrypt, which makes passphrases expensive to try by work on
// memory that nobody shares. Nor does it sleep for a second at the end of each package. Large libraries are
// watched, but not optimized.
func underRace(j job) job {
	j.flags = append(j.flags, "-race", "-gcflags=golang.org/x/crypto/scrypt=-race=false")
	for _, library := range largeLibraries {
		j.flags = append(j.flags, "-gcflags="+library+"/...=-N -l -dwarf=false")
	}
	j.env = append(j.env, "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0")
	return j
}

// fuzzing returns 20 seconds of a fuzz test. Only our own code guides the fuzzer: with the flag -fuzz, go test would
// compile every library again. An interrupt ends it, because the end of -fuzztime is sometimes reported as a failure.
func fuzzing(t test, in target) job {
	return job{
		name: t.pkg + " " + t.name, target: in, packages: []string{t.pkg},
		flags: []string{"-run=^$", "-gcflags=slipway/...=-d=libfuzzer -dwarf=false",
			"-exec=timeout --foreground --preserve-status --signal=INT 20"},
		args: []string{"-test.fuzz=^" + t.name + "$", "-test.fuzzminimizetime=5s", "-test.fuzzcachedir=" + corpus},
	}
}

func (all packages) having(wanted func(test) bool) []test {
	return slices.DeleteFunc(all.tests(), func(t test) bool { return !wanted(t) })
}

// pattern matches the names of some tests.
func pattern(tests []test) string {
	var names []string
	for _, t := range tests {
		names = append(names, t.name)
	}
	slices.Sort(names)
	return "^(" + strings.Join(slices.Compact(names), "|") + ")$"
}

// packagesOf returns the packages of some tests. Those with most tests start first, so that none runs alone at the end.
func packagesOf(tests []test) (paths []string) {
	count := map[string]int{}
	for _, t := range tests {
		if count[t.pkg] == 0 {
			paths = append(paths, t.pkg)
		}
		count[t.pkg]++
	}
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Compare(count[b], count[a]) })
	return paths
}
