package strays

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
)

// tree has the contents of files by their relative paths. "-> x" is a link to x, and a path with a final slash is an
// empty directory.
type tree map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (files tree) write(t *testing.T, dir string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o755))
	for name, text := range files {
		at := dir + "/" + name
		must(t, os.MkdirAll(filepath.Dir(at), 0o755))
		if target, ok := strings.CutPrefix(text, "-> "); ok {
			must(t, os.Symlink(target, at))
		} else if !strings.HasSuffix(name, "/") {
			must(t, os.WriteFile(at, []byte(text), 0o644))
		}
	}
	return dir
}

func (files tree) expect(t *testing.T, dir string) {
	t.Helper()
	found := tree{}
	must(t, filepath.WalkDir(dir, func(at string, d fs.DirEntry, err error) error {
		name, _ := filepath.Rel(dir, at)
		if entries, _ := os.ReadDir(at); err != nil || d.IsDir() && (len(entries) > 0 || at == dir) {
			return err
		}
		if target, err := os.Readlink(at); err == nil {
			found[name] = "-> " + target
		} else if d.IsDir() {
			found[name+"/"] = ""
		} else {
			text, _ := os.ReadFile(at)
			found[name] = string(text)
		}
		return nil
	}))
	if !maps.Equal(found, files) {
		t.Errorf("%s has %q, want %q", filepath.Base(dir), found, files)
	}
}

// left returns the files at /app/files of a process that has written some.
func left(t *testing.T, s Store, id api.ProcessID, written tree) Gift {
	t.Helper()
	f := Files{s, "shop", id, "/app/files"}
	must(t, f.Leave(Layer{Written: written.write(t, t.TempDir())}, []string{"/app/files/mounted.ini"}))
	return Gift{Files: f}
}

// newVolume returns a volume that was just filled from an image.
func newVolume(t *testing.T, image tree) Volume {
	t.Helper()
	v := Volume(t.TempDir() + "/files")
	must(t, v.Expect())
	image.write(t, string(v))
	return v
}

func TestANewVolumeStartsWithAllFilesOfTheOldCopy(t *testing.T) {
	s, v := Store(t.TempDir()), newVolume(t, tree{"delete.me": "image", "app.db": "image", "app.db-wal": "image"})
	gifts := []Gift{left(t, s, "p1", tree{"app/files/2027/a.pdf": "a", "app/files/app.db": "rows", "app/files/empty": "",
		"app/files/spool/": "", "app/files/link": "-> /etc/passwd", "app/files/mounted.ini": "", "app/other": "x"})}
	must(t, v.Take(gifts))
	want := tree{"delete.me": "image", "app.db": "rows", "2027/a.pdf": "a", "empty": "", "spool/": "",
		"link": "-> /etc/passwd"}
	want.expect(t, string(v))

	must(t, os.Remove(string(v)+"/empty"))
	must(t, v.Take(gifts))
	delete(want, "empty")
	want.expect(t, string(v))
}

func TestFilesOfSeveralCopiesAreAddedButNeverMixed(t *testing.T) {
	s, v := Store(t.TempDir()), newVolume(t, nil)
	gifts := []Gift{
		left(t, s, "p0", nil),
		left(t, s, "p1", tree{"app/files/db/app.db": "one", "app/files/same": "x"}),
		left(t, s, "p2", tree{"app/files/b.pdf": "b", "app/files/same": "x"}),
		left(t, s, "p3", tree{"app/files/db/app.db": "two", "app/files/db/app.db-wal": "two"}),
	}
	must(t, v.Take(gifts))
	tree{"db/app.db": "one", "same": "x", "b.pdf": "b"}.expect(t, string(v))
	if gifts[2].Conflict() != "" || gifts[3].Conflict() != "db/app.db" {
		t.Errorf("the conflicts are %q and %q", gifts[2].Conflict(), gifts[3].Conflict())
	}
	rescued := t.TempDir() + "/files"
	must(t, s.Place("shop/p3", "/app/files", rescued))
	tree{"db/app.db": "two", "db/app.db-wal": "two"}.expect(t, rescued)
}

func TestAVolumeInUseKeepsItsFiles(t *testing.T) {
	v := Volume(tree{"app.db": "web"}.write(t, t.TempDir()+"/files"))
	must(t, v.Expect())
	must(t, v.Take([]Gift{left(t, Store(t.TempDir()), "p1", tree{"app/files/app.db": "worker"})}))
	tree{"app.db": "web"}.expect(t, string(v))
}

func TestFilesGoBackAndForthWithAFailedDeployment(t *testing.T) {
	s, v := Store(t.TempDir()), newVolume(t, tree{"broken.py": "new image"})
	first := left(t, s, "p1", tree{"app/files/app.db": "1"})
	early := t.TempDir()
	must(t, first.TakeBack(early)) // the new release never started
	tree{"app/files/app.db": "1"}.expect(t, early)

	must(t, v.Take([]Gift{first}))
	tree{"b.pdf": "b"}.write(t, string(v))
	root := tree{"app": "-> /srv"}.write(t, t.TempDir())
	must(t, first.TakeBack(root))
	tree{"files/app.db": "1", "files/b.pdf": "b"}.expect(t, root+"/srv")

	must(t, v.Expect())
	must(t, v.Take([]Gift{left(t, s, "p2", tree{"app/files/app.db": "2", "app/files/b.pdf": "b"})}))
	tree{"broken.py": "new image", "app.db": "2", "b.pdf": "b"}.expect(t, string(v))
}

func TestAVolumeTakesTheStraysOfACopyThatEndedEarlier(t *testing.T) {
	s, v := Store(t.TempDir()), newVolume(t, nil)
	written := tree{"app/files/state": "x", "app/other": "y"}.write(t, t.TempDir())
	must(t, s.KeepRest(t.Context(), "shop", "p1", Layer{Written: written}, nil))
	must(t, v.Take([]Gift{{Files: Files{s, "shop", "p1", "/app/files"}}}))
	tree{"state": "x"}.expect(t, string(v))
}

func TestLeaveFollowsTheLinksOfTheContainer(t *testing.T) {
	outside := tree{"own": "node"}.write(t, t.TempDir())
	links := map[string]tree{"/var/data": {"a": "a"}, "../var/data": {"a": "a"}, outside: {}, "files": {}}
	for target, want := range links {
		l := Layer{Written: tree{"var/data/a": "a"}.write(t, t.TempDir()),
			Image: []string{tree{"app/files": "-> " + target}.write(t, t.TempDir())}}
		f, v := Files{Store(t.TempDir()), "shop", "p1", "/app/files"}, newVolume(t, nil)
		must(t, f.Leave(l, nil))
		must(t, v.Take([]Gift{{Files: f}}))
		want.expect(t, string(v))
	}
	tree{"own": "node"}.expect(t, outside)
}

func TestAVolumeInsideAnotherGetsItsFiles(t *testing.T) {
	above := tree{"files/a": "a", "other": "x"}.write(t, t.TempDir())
	f, v := Files{Store(t.TempDir()), "shop", "p1", "/app/files"}, newVolume(t, nil)
	must(t, f.LeaveMounted(above, "files"))
	must(t, v.Take([]Gift{{Files: f}}))
	tree{"a": "a"}.expect(t, string(v))
}
