package develop

import (
	"maps"
	"math"
	"slices"
	"strings"

	"slipway/api/tree"
)

// fileList has the entries of a directory and of everything below it, by path.
type fileList map[string]tree.Entry

// fileChange is a path where two lists differ.
type fileChange struct{ before, after tree.Entry }

// path returns the path that changed.
func (c fileChange) path() string {
	if c.after.Type == tree.None {
		return c.before.Path
	}
	return c.after.Path
}

// recent is the time of a file that was read right after a change. File systems have coarse clocks, so the next change
// may leave the same time and size. Such a file counts as changed when it is looked at again.
const recent = math.MinInt64

// sameEntry reports whether two entries of the same machine are the same. The time of a directory says nothing: it
// changes with each file in it.
func sameEntry(a, b tree.Entry) bool {
	if a.Type == tree.File && a.Time == recent {
		return false
	}
	if a.Type == tree.Dir && b.Type == tree.Dir {
		return a.Mode == b.Mode
	}
	return a == b
}

// wanted returns what a process should have at a path because of a change.
func (c fileChange) wanted(path string) tree.Entry {
	want := c.after
	want.Path = path
	if c.before.Type == c.after.Type && c.before.Mode == c.after.Mode {
		want.Mode = 0
	}
	return want
}

// missingChanges returns the entries that a process does not have as it should. sum returns the digest of the file that
// an entry describes.
func missingChanges(want, there []tree.Entry, sum func(tree.Entry) string) (out []tree.Entry) {
	found := map[string]tree.Entry{}
	for _, e := range there {
		found[e.Path] = e
	}
	for _, w := range want {
		has := found[w.Path]
		same, doubt := tree.Same(w, has)
		if !same && (!doubt || has.Sum == "" || has.Sum != sum(w)) {
			out = append(out, w)
		}
	}
	return out
}

// orderChanges sorts entries so that they can be written one after the other: first what goes away, the deepest first,
// and then what comes, directories before what is in them. If a path is there twice, the last entry counts.
func orderChanges(entries []tree.Entry) []tree.Entry {
	last := map[string]tree.Entry{}
	for _, e := range entries {
		last[e.Path] = e
	}
	out := slices.Collect(maps.Values(last))
	slices.SortFunc(out, func(a, b tree.Entry) int {
		switch gone, goes := a.Type == tree.None, b.Type == tree.None; {
		case gone && goes:
			return strings.Compare(b.Path, a.Path)
		case gone:
			return -1
		case goes:
			return 1
		}
		return strings.Compare(a.Path, b.Path)
	})
	return out
}

// mergeChanges joins changes that follow each other, so that each path has one, sorted by path. What changed back is
// left out.
func mergeChanges(changes []fileChange) []fileChange {
	all := map[string]fileChange{}
	for _, c := range changes {
		at := c.path()
		if first, ok := all[at]; ok {
			c.before = first.before
		}
		all[at] = c
	}
	var out []fileChange
	for _, p := range slices.Sorted(maps.Keys(all)) {
		if c := all[p]; !sameEntry(c.before, c.after) {
			out = append(out, c)
		}
	}
	return out
}
