// Package need lets a test say what it needs: root, a program, a rack, or time. It is the only place that skips a test.
//
// What a test needs decides which target runs it. Say so in the Test function itself, where e2e/suite reads it:
//
//	nothing        make test    go test -short
//	Rack or Time   make ci      go test
//	Long           make long    SLIPWAY_LONG=1 go test
//
// All tests below e2e are left to make ci, except those in e2e/life and e2e/tidy.
//
// A test that asks Size runs in make long too, with the larger size. Long within a subtest leaves only that subtest to
// make long.
//
// The other needs are those of the machine, and any helper may state them. Under make, a missing program is installed.
// Otherwise the test is skipped with a line that says how to get it. In CI, where CI is set, it fails instead.
package need
