package need

import (
	"os"
	"strings"
	"testing"
)

// LongVariable is set while make long runs.
const LongVariable = "SLIPWAY_LONG"

// The message of a skip begins with one of these, so that e2e/suite can count it.
const (
	LeftToCI    = "left to make ci"
	LeftToLong  = "left to make long"
	LeftToBench = "left to make bench"
	NoTest      = "no test: "
	Lacks       = "needs "
)

// Time leaves a test that takes more than about three seconds to make ci.
func Time(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(LeftToCI)
	}
}

// Rack leaves a test with real containers to make ci.
func Rack(t testing.TB) {
	t.Helper()
	Time(t)
	Containers(t)
}

// Long leaves a test that takes minutes, or large downloads, to make long.
func Long(t testing.TB) {
	t.Helper()
	if !long() {
		name, _, _ := strings.Cut(t.Name(), "/")
		t.Skip(LeftToLong + " RUN=" + name)
	}
}

// Size returns the usual size of a test, or the larger one in make long.
func Size[T any](usual, larger T) T {
	if long() {
		return larger
	}
	return usual
}

func long() bool { return os.Getenv(LongVariable) != "" }

// Race marks a test in which much happens at once. CI runs all tests of a package with goroutines under the race
// detector. If some are marked, it runs only those there, and leaves the whole package to make long.
func Race(testing.TB) {}

// NoRace leaves a test that mostly computes out of the race detector, where it would take minutes. make long runs it
// there too.
func NoRace(t testing.TB) {
	t.Helper()
	if raced && !long() {
		t.Skip(LeftToLong)
	}
}

// Bench leaves a measurement to make bench or make peers, which name a file for its rows in the variable.
func Bench(t testing.TB, variable string) (file string) {
	t.Helper()
	file = os.Getenv(variable)
	if file == "" {
		t.Skipf("%s; or set %s to a file", LeftToBench, variable)
	}
	return file
}

// Parent is for a Test function that is a program for another test, which starts it with the variable set.
func Parent(t testing.TB, variable string) (value string) {
	t.Helper()
	value = os.Getenv(variable)
	if value == "" {
		t.Skip(NoTest + "another one starts it")
	}
	return value
}
