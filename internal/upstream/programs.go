package upstream

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Advisory describes a vulnerability of a program.
type Advisory struct {
	Program string
	Flaw    string
	// Fixed has the first fixed version of each series that got the fix, oldest first. Later series have always had it.
	Fixed []string
}

// affects reports whether a version lacks the fix.
func (a Advisory) affects(version string) bool {
	for _, fixed := range a.Fixed {
		if sameSeries(version, fixed) {
			return Older(version, fixed)
		}
	}
	return Older(version, a.Fixed[len(a.Fixed)-1])
}

// Advisories returns the known vulnerabilities of a version of a program, the most serious first.
func Advisories(program, version string) (found []Advisory) {
	for _, a := range advisories {
		if a.Program == program && a.affects(version) {
			found = append(found, a)
		}
	}
	return found
}

// Older compares versions by their numbers. A release candidate is older than its release. A version that cannot be
// parsed is not older.
func Older(version, than string) bool {
	a, b := numbers(version), numbers(than)
	if slices.Equal(a, b) {
		return candidate(version) < candidate(than)
	}
	return len(a) > 0 && slices.Compare(a, b) < 0
}

func sameSeries(a, b string) bool {
	x, y := numbers(a), numbers(b)
	return len(x) >= 2 && len(y) >= 2 && slices.Equal(x[:2], y[:2])
}

// candidate returns 2 for "1.4.0-rc.2", and the highest number for a release.
func candidate(version string) int {
	_, rest, _ := strings.Cut(version, "rc")
	if n := numbers(strings.TrimPrefix(rest, ".")); len(n) > 0 {
		return n[0]
	}
	return math.MaxInt
}

// numbers returns the leading numbers of a version: 5, 10, 0 of "5.10.0-28-amd64".
func numbers(version string) (out []int) {
	for part := range strings.SplitSeq(version, ".") {
		digits := part[:len(part)-len(strings.TrimLeft(part, "0123456789"))]
		n, err := strconv.Atoi(digits)
		if err != nil {
			break
		}
		out = append(out, n)
		if len(digits) < len(part) {
			break
		}
	}
	return out
}
