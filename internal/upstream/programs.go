package upstream

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Older compares versions by their numbers. A release candidate is older than its release. A version that cannot be
// parsed is not older.
func Older(version, than string) bool {
	a, b := numbers(version), numbers(than)
	if slices.Equal(a, b) {
		return candidate(version) < candidate(than)
	}
	return len(a) > 0 && slices.Compare(a, b) < 0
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
