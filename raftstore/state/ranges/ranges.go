// Package ranges has sets of the indexes of tasks, whose size depends on their gaps and not on their number.
package ranges

import (
	"slices"
	"strconv"
	"strings"
)

// Set has sorted ranges, each with its first and last index. They neither overlap nor touch.
type Set [][2]int32

// Below returns the indexes from 0 to n-1.
func Below(n int) Set {
	if n <= 0 {
		return nil
	}
	return Set{{0, int32(n - 1)}}
}

// Count returns the number of indexes.
func (s Set) Count() (n int) {
	for _, r := range s {
		n += int(r[1]-r[0]) + 1
	}
	return n
}

// find returns the first range that does not end before i.
func (s Set) find(i int32) int {
	at, _ := slices.BinarySearchFunc(s, i, func(r [2]int32, i int32) int { return int(r[1]) - int(i) })
	return at
}

// Has reports whether an index is in the set.
func (s Set) Has(i int) bool {
	at := s.find(int32(i))
	return at < len(s) && s[at][0] <= int32(i)
}

// Add adds an index, in place.
func (s *Set) Add(index int) {
	i, all := int32(index), *s
	switch at := all.find(i - 1); {
	case at == len(all) || all[at][0] > i+1:
		*s = slices.Insert(all, at, [2]int32{i, i})
	case at+1 < len(all) && all[at][1] == i-1 && all[at+1][0] == i+1:
		all[at][1] = all[at+1][1]
		*s = slices.Delete(all, at+1, at+2)
	default:
		all[at] = [2]int32{min(all[at][0], i), max(all[at][1], i)}
	}
}

// Take removes the lowest index, in place, and returns it. The set must not be empty.
func (s *Set) Take() int {
	first := &(*s)[0]
	i := first[0]
	if first[0]++; first[0] > first[1] {
		*s = (*s)[1:]
	}
	return int(i)
}

// Union returns the indexes of both sets.
func (s Set) Union(o Set) (out Set) {
	all := slices.Concat(s, o)
	slices.SortFunc(all, func(a, b [2]int32) int { return int(a[0] - b[0]) })
	for _, r := range all {
		if n := len(out) - 1; n >= 0 && r[0] <= out[n][1]+1 {
			out[n][1] = max(out[n][1], r[1])
		} else {
			out = append(out, r)
		}
	}
	return out
}

// Rest returns the indexes below n that are not in the set.
func (s Set) Rest(n int) (out Set) {
	next := int32(0)
	for _, r := range append(slices.Clip(s), [2]int32{int32(n), int32(n)}) {
		if r[0] > next {
			out = append(out, [2]int32{next, r[0] - 1})
		}
		next = r[1] + 1
	}
	return out
}

// String returns a text such as "0-4003,4005".
func (s Set) String() string {
	parts := make([]string, len(s))
	for i, r := range s {
		parts[i] = strconv.Itoa(int(r[0]))
		if r[1] > r[0] {
			parts[i] += "-" + strconv.Itoa(int(r[1]))
		}
	}
	return strings.Join(parts, ",")
}
