package develop

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"slipway/api/tree"
)

// TestWantedMode: a build may have changed the mode of a file, so it is only set if the developer changes it.
func TestWantedMode(t *testing.T) {
	old := tree.Entry{Path: "run", Type: tree.File, Mode: 0o644, Size: 1}
	edited, executable := old, old
	edited.Size, executable.Mode = 2, 0o755
	if e := (fileChange{old, edited}).wanted("/app/run"); e.Mode != 0 || e.Path != "/app/run" {
		t.Errorf("edited: %+v", e)
	}
	for _, c := range []fileChange{{old, executable}, {tree.Entry{}, executable}} {
		if e := c.wanted("/app/run"); e.Mode != 0o755 {
			t.Errorf("%+v: %+v", c, e)
		}
	}
}

func TestMissing(t *testing.T) {
	want := []tree.Entry{
		{Path: "same", Type: tree.File, Size: 1, Time: 1}, {Path: "touched", Type: tree.File, Size: 1, Time: 2},
		{Path: "other", Type: tree.File, Size: 1, Time: 2}, {Path: "longer", Type: tree.File, Size: 2, Time: 1},
		{Path: "mode", Type: tree.File, Mode: 0o755}, {Path: "any mode", Type: tree.File}, {Path: "link", Type: tree.Link, Target: "a"},
		{Path: "gone"}, {Path: "gone directory"}, {Path: "dir", Type: tree.Dir},
	}
	there := []tree.Entry{
		{Path: "same", Type: tree.File, Size: 1, Time: 1, Mode: 0o600}, {Path: "touched", Type: tree.File, Size: 1, Time: 1, Sum: "1"},
		{Path: "other", Type: tree.File, Size: 1, Time: 1, Sum: "2"}, {Path: "longer", Type: tree.File, Size: 1, Time: 1},
		{Path: "mode", Type: tree.File, Mode: 0o644}, {Path: "any mode", Type: tree.File, Mode: 0o700}, {Path: "link", Type: tree.Link, Target: "b"},
		{Path: "gone", Type: tree.File}, {Path: "gone directory", Type: tree.Dir},
	}
	var got []string
	for _, e := range missingChanges(want, there, func(tree.Entry) string { return "1" }) {
		got = append(got, e.Path)
	}
	if diff := cmp.Diff([]string{"other", "longer", "mode", "link", "gone", "dir"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestOrder(t *testing.T) {
	got := orderChanges([]tree.Entry{
		{Path: "/d/x", Type: tree.File}, {Path: "/old"}, {Path: "/d", Type: tree.Dir}, {Path: "/old/deep"},
		{Path: "/l", Type: tree.Link, Target: "x"}, {Path: "/l", Type: tree.Link, Target: "d"},
	})
	want := []tree.Entry{
		{Path: "/old/deep"}, {Path: "/old"}, {Path: "/d", Type: tree.Dir}, {Path: "/d/x", Type: tree.File},
		{Path: "/l", Type: tree.Link, Target: "d"},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(fileChange{})); diff != "" {
		t.Error(diff)
	}
}

func TestRecentFilesMayHaveChanged(t *testing.T) {
	recent, later := tree.Entry{Type: tree.File, Time: recent}, tree.Entry{Type: tree.File, Time: 1}
	if sameEntry(recent, recent) || sameEntry(recent, later) || !sameEntry(later, later) {
		t.Error("a file that was read right after a change counts as the same")
	}
}

func TestMerge(t *testing.T) {
	one, two := tree.Entry{Path: "a", Type: tree.File, Size: 1}, tree.Entry{Path: "a", Type: tree.File, Size: 2}
	dir, touched := tree.Entry{Path: "d", Type: tree.Dir, Time: 1}, tree.Entry{Path: "d", Type: tree.Dir, Time: 2}
	gone := tree.Entry{Path: "x", Type: tree.File}
	got := mergeChanges([]fileChange{{before: gone}, {one, two}, {dir, touched}, {two, tree.Entry{}}, {after: gone}})
	if diff := cmp.Diff([]fileChange{{before: one}}, got, cmp.AllowUnexported(fileChange{})); diff != "" {
		t.Error(diff)
	}
}
