package volumesync

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const sqliteHeader = "SQLite format 3\x00"

// edit writes each NAME=CONTENT, and removes each NAME. A # stands for a zero byte, and a $ for sqliteHeader.
func edit(t *testing.T, dir, files string) string {
	t.Helper()
	for one := range strings.FieldsSeq(strings.ReplaceAll(files, "#", "\x00")) {
		name, content, write := strings.Cut(one, "=")
		name, content = filepath.Join(dir, name), strings.ReplaceAll(content, "$", sqliteHeader)
		must(t, os.RemoveAll(name))
		if write {
			must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)))
		}
	}
	return dir
}

// list returns the files in the directories that match a pattern, in the form that edit takes.
func list(t *testing.T, pattern string) string {
	t.Helper()
	dirs, err := filepath.Glob(pattern)
	must(t, err)
	var all []string
	for _, dir := range dirs {
		must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() || name == recordPath {
				return err
			}
			content, err := os.ReadFile(filepath.Join(dir, name))
			all = append(all, name+"="+strings.NewReplacer(sqliteHeader, "$", "\x00", "#").Replace(string(content)))
			return err
		}))
	}
	return strings.Join(all, " ")
}

func deploy(t *testing.T, volume, at, files string) []string {
	t.Helper()
	notes, err := Apply(volume, at, files, edit(t, t.TempDir(), files))
	must(t, err)
	return notes
}

func TestWhatADeploymentChanges(t *testing.T) {
	for _, c := range []struct{ name, first, app, second, want, saved string }{
		{"data beside settings", "a=1", "db=#x", "a=2", "a=2 db=#x", ""},
		{"unchanged in the source", "a=1 b=1", "a=x b", "a=1 b=1 c=1", "a=x c=1", ""},
		{"dropped", "a=1 d/b=1 d/c=1 e/f=1", "d/b=x", "a=1", "a=1 d/b=x", ""},
		{"changed by both", "a=1", "a=x b=y", "a=2 b=2", "a=2 b=2", "a=x b=y"},
		{"in a deleted directory", "d/a=1", "d", "d/a=2", "d/a=2", ""},
		{"a file becomes a directory", "a=1", "a=x", "a/b=1", "a/b=1", "a=x"},
		{"a directory becomes a file", "a/b=1", "a/c=x", "a=1", "a=1", "a/c=x"},
		{"a new picture", "p=#1", "", "p=#2", "p=#2", ""},
		{"a local database", "a=1 db=#1 seg=#1", "db=#x", "a=2 db=#2 wal=#2", "a=2 db=#x seg=#1", ""},
		{"a local SQLite database", "a=1 db=$1", "db=$x", "a=2 db=$2 db-wal=#2 new=1 p=#1", "a=2 db=$x new=1 p=#1", ""},
		{"writes that are still in its log", "db=$1", "db-wal=#x", "db=$2", "db=$1 db-wal=#x", ""},
		{"its log leaves the source", "db=$1 db-wal=#1", "db=$x", "db=$2", "db=$x db-wal=#1", ""},
		{"a SQLite database that the app only reads", "db=$1", "db-wal=", "db=$2", "db=$2 db-wal=", ""},
		{"a dropped database", "a=1 db=#1 version=1", "db=#x", "a=2", "a=2 db=#x version=1", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			volume := t.TempDir()
			deploy(t, volume, "files", c.first)
			edit(t, volume+"/files", c.app)
			notes := deploy(t, volume, "files", c.second)
			got, saved := list(t, volume+"/files"), list(t, volume+"/.slipway/replaced/*/files")
			if got != c.want || saved != c.saved || saved != "" && len(notes) == 0 {
				t.Errorf("the volume has %q and saved %q, want %q and %q; notes: %q", got, saved, c.want, c.saved, notes)
			}
			if Has(volume, "files", c.first) || !Has(volume, "files", c.second) {
				t.Error("the record has the wrong version")
			}
		})
	}
}

func TestARollbackAfterAnInterruptedUpdate(t *testing.T) {
	const old = "a=1 b=#1 gone=1"
	for done := range 4 {
		dir := t.TempDir()
		deploy(t, dir, ".", old)
		volume, err := os.OpenRoot(dir)
		must(t, err)
		u := update{volume: volume}
		u.source, u.contents, err = readSource(edit(t, t.TempDir(), "a=2 b=#2 c=2"), ".")
		must(t, err)
		p, err := u.begin()
		must(t, err)
		p.write = p.write[:done]
		must(t, errors.Join(u.carryOut(p), volume.Close()))
		if notes := deploy(t, dir, ".", old); list(t, dir) != old || notes != nil {
			t.Errorf("after %d files: %q, %q", done, list(t, dir), notes)
		}
	}
}

func TestLinksOfTheAppAreNotFollowed(t *testing.T) {
	volume, outside := t.TempDir(), edit(t, t.TempDir(), "a=1 b=1")
	deploy(t, volume, "files", "d/a=1 d/b=1 f=1")
	files := edit(t, volume+"/files", "d f")
	must(t, errors.Join(os.Symlink(outside, files+"/d"), os.Symlink(outside+"/a", files+"/f")))
	deploy(t, volume, "files", "d/a=2 f=2")
	if got := []string{list(t, outside), list(t, files)}; !slices.Equal(got, []string{"a=1 b=1", "d/a=2 f=2"}) {
		t.Errorf("outside and inside: %q", got)
	}
}

func TestASingleFileKeepsItsMode(t *testing.T) {
	volume, source := t.TempDir(), edit(t, t.TempDir(), "old=1 new=2")
	_, err := Apply(volume, "files", "1", source+"/old")
	must(t, errors.Join(err, os.Chmod(volume+"/files", 0o600)))
	_, err = Apply(volume, "files", "2", source+"/new")
	must(t, err)
	if info, err := os.Stat(volume + "/files"); err != nil || info.Mode() != 0o600 || list(t, volume) != "files=2" {
		t.Errorf("%q: %v, %v", list(t, volume), info, err)
	}
}

func TestARollbackBringsTheAppsVersionsBack(t *testing.T) {
	const first, second = "a=1 c=1", "a=2 b=2 c=2"
	volume := t.TempDir()
	deploy(t, volume, "files", first)
	files := edit(t, volume+"/files", "a=rows b=upload")
	deploy(t, volume, "files", second)
	if notes := Notes(volume); len(notes) != 1 || !strings.Contains(notes[0], `"files/a" and 1 more`) {
		t.Errorf("the notes are %q", notes)
	}
	edit(t, files, "a=newer")
	for range 2 {
		for _, step := range [][2]string{{first, "a=rows b=upload c=1"}, {second, "a=newer b=2 c=2"}} {
			if deploy(t, volume, "files", step[0]); list(t, files) != step[1] {
				t.Fatalf("after %q the volume has %q, want %q", step[0], list(t, files), step[1])
			}
		}
	}
}
