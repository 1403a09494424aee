package source

import (
	"archive/tar"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestModesComeFromGit packs a checkout as it is on Windows: nothing is executable, and a link is a file.
func TestModesComeFromGit(t *testing.T) {
	dir := writeTree(t, t.TempDir(), map[string]string{
		"app/bin/Sérve me": "no first line", "app/lib.sh": "#!/bin/sh", "app/current": "bin", "app/notes": "",
	})
	git := func(args ...string) string {
		t.Helper()
		out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).Output()
		if err != nil {
			t.Fatalf("git %q: %v", args, err)
		}
		return strings.TrimSpace(string(out))
	}
	git("init")
	git("add", ".")
	git("update-index", "--chmod=+x", "app/bin/Sérve me")
	git("update-index", "--cacheinfo", gitLink+","+git("hash-object", "app/current")+",app/current")
	writeTree(t, dir, map[string]string{"app/new.sh": "#!/bin/sh", "app/new": "\x7fELF.", "app/new.txt": "#"})

	s, err := openSource(filepath.Join(dir, "app"))
	if err != nil {
		t.Fatal(err)
	}
	if s.modes = gitModes(s.dir); s.modes.unknown != nil {
		t.Fatal(s.modes.unknown)
	}
	headers, _ := sentOf(t, s)
	for name, want := range map[string]int64{
		"bin/": 0o755, "bin/Sérve me": 0o755, "lib.sh": 0o755, "notes": 0o644, "new.sh": 0o755, "new": 0o755, "new.txt": 0o644,
	} {
		if got := headers[name].Mode; got != want {
			t.Errorf("%s has mode %o, want %o", name, got, want)
		}
	}
	if h := headers["current"]; h.Typeflag != tar.TypeSymlink || h.Linkname != "bin" {
		t.Errorf("the link is %+v", h)
	}

	t.Setenv("PATH", "")
	if gitModes(s.dir).unknown == nil {
		t.Error("without git, the modes of a repository count as known")
	}
}

// irregular is a file as Go describes it on Windows if it has a reparse point.
type irregular struct{ fs.FileInfo }

func (irregular) Mode() fs.FileMode { return fs.ModeIrregular | 0o666 }

func TestFilesInOneDriveAreSentButJunctionsAreNot(t *testing.T) {
	dir := writeTree(t, t.TempDir(), map[string]string{"synced": "text"})
	if err := os.Symlink(dir, filepath.Join(dir, "junction")); err != nil {
		t.Fatal(err)
	}
	for name, size := range map[string]int64{"synced": 4, "junction": 0} {
		file := filepath.Join(dir, name)
		info, err := os.Lstat(file)
		if err != nil {
			t.Fatal(err)
		}
		h, err := addFile(tar.NewWriter(io.Discard), file, name, irregular{info}, &modes{})
		if err != nil || h.Size != size || (h.Typeflag == tar.TypeReg) != (size > 0) {
			t.Errorf("%s is sent as %+v: %v", name, h, err)
		}
	}
}
