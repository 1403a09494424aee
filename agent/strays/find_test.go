package strays

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
)

const database = "SQLite format 3\x00 and its pages"

func writeAll(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o640)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func find(t *testing.T, l Layer, serving time.Time) (all []api.Stray, paths []string) {
	t.Helper()
	all, err := Find(l, time.Now().Add(-time.Hour), serving)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		paths = append(paths, s.Path+map[bool]string{true: " beside"}[s.Beside])
	}
	slices.Sort(paths)
	return all, paths
}

func TestWhatIsAStray(t *testing.T) {
	image := writeAll(t, map[string]string{"app/server.js": "x", "app/public/logo.png": "x", "app/db/.gitkeep": ""})
	l := Layer{Image: []string{image}, Written: writeAll(t, map[string]string{
		"app/db/notes": database, "app/shop.db": database, "app/public/uploads/2026/01/a": "x", "srv/photos/ab/b.jpg": "x",
		// Nobody misses these.
		"app/not.db": "text", "app/tmp/a.sqlite": database, "app/.cache/b.db": database, "var/log/a.log": "x",
		"var/lib/rpm/rpmdb.sqlite": database, "app/public/chart.png": "x", "app/storage/logs/a.txt": "x",
		"app/storage/framework/views/a.html": "x", "app/media/.htaccess": "x", "app/attachments/empty": "",
	})}
	if err := syscall.Mkfifo(filepath.Join(l.Written, "app/db/pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := []string{"/app/db/notes", "/app/public/uploads", "/app/shop.db beside", "/srv/photos"}
	if _, got := find(t, l, time.Time{}); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if _, got := find(t, l, time.Now().Add(time.Hour)); len(got) != 2 {
		t.Errorf("files from before the process served count as uploads: %q", got)
	}
}

func TestStraysAreKeptForAWeek(t *testing.T) {
	l := Layer{Written: writeAll(t, map[string]string{"db/a": database, "db/a-wal": "log", "uploads/x/b": "picture"})}
	if err := os.Symlink("/etc/passwd", filepath.Join(l.Written, "uploads/link")); err != nil {
		t.Fatal(err)
	}
	store, into := Store(t.TempDir()), t.TempDir()
	all, _ := find(t, l, time.Time{})
	store.Keep("shop", "p1", l, all)
	if err := errors.Join(os.RemoveAll(l.Written), store.Collect(time.Now().Add(api.StraysKept)),
		store.Place("shop/p1", "/db/a", into+"/new"), store.Place("shop/p1", "/uploads", into+"/up")); err != nil {
		t.Fatal(err, all)
	}
	for name, want := range map[string]string{"new": database, "new-wal": "log", "up/x/b": "picture", "up/link": ""} {
		if got, _ := os.ReadFile(filepath.Join(into, name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
	if err := store.Collect(time.Now().Add(2 * api.StraysKept)); err != nil {
		t.Fatal(err)
	}
	if err := store.Place("shop/p1", "/db/a", into+"/late"); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("after two weeks: %v", err)
	}
}

func TestWhatCannotBeKeptIsCalledLost(t *testing.T) {
	all := []api.Stray{{Path: "/gone"}, {Path: "/large", Size: keptMax + 1}}
	Store(t.TempDir()).Keep("shop", "p1", Layer{Written: writeAll(t, map[string]string{"large": "x"})}, all)
	if all[0].Lost == "" || !strings.Contains(all[1].Lost, "at most") {
		t.Errorf("%+v", all)
	}
}
