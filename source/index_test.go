package source

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

// TestTheIndexChangesNoArchive: whatever happens to the files or to the index, the result is that of reading all files.
func TestTheIndexChangesNoArchive(t *testing.T) {
	files := map[string]string{"z/.env": "KEY=secret"}
	for i := range 4000 {
		files[fmt.Sprintf("lib/%04d", i)] = fmt.Sprint("file ", i)
	}
	dir, env := writeTree(t, t.TempDir(), files), map[string]string{"HOME": t.TempDir()}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// after packs at a later time, and returns the files of the index.
	after := func(what string, later time.Duration) []string {
		t.Helper()
		s, err := openSource(dir)
		check(err)
		want, err := s.digest(t.Context())
		check(err)
		s.index = openIndex(env, dir, "slipway.yml")
		s.index.now = func() time.Time { return time.Now().Add(later) }
		if got, err := s.digest(t.Context()); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: %s with %d files, want %s with %d; %v", what, got.digest, got.files, want.digest, want.files, err)
		}
		kept, _ := filepath.Glob(s.index.dir + "/*")
		return kept
	}
	if kept := after("files that have just changed", -time.Hour); len(kept) > 0 {
		t.Errorf("%d batches of new files are kept", len(kept))
	}
	first := after("an empty index", time.Hour)
	if len(first) < 2 {
		t.Fatalf("the index has %q", first)
	}
	long := time.Unix(1, 0)
	check(os.Chtimes(first[0], long, long))
	after("no change", time.Hour)
	if info, err := os.Stat(first[0]); err != nil || !info.ModTime().Equal(long) {
		t.Errorf("a batch without a change was packed again; %v", err)
	}

	edited := filepath.Join(dir, "lib/3500")
	info, err := os.Stat(edited)
	check(err)
	check(os.WriteFile(edited, []byte("FILE 3500"), 0o644))
	check(os.Chtimes(edited, info.ModTime(), info.ModTime()))
	now := after("an edit that keeps the size and the time", time.Hour)
	if len(now) != len(first) || reflect.DeepEqual(now, first) {
		t.Errorf("the index had %q, and has %q", first, now)
	}
	check(os.Chmod(edited, 0o755))
	after("another mode", time.Hour)
	check(os.Remove(edited))
	now = after("a deleted file", time.Hour)
	check(os.Truncate(now[0], 100))
	check(os.Truncate(now[1], 0))
	after("a damaged index", time.Hour)
}
