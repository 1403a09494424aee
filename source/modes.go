package source

import (
	"archive/tar"
	"context"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"slipway/internal/textfile"
)

// modes stand in for a file system that has none. On Windows every file looks writable for all, and none executable.
// Git remembers what is executable and what is a link. A nil *modes believes the file system.
type modes struct {
	// git has the modes of the files in the index, by their names in lower case, as Windows compares them.
	git map[string]string
	// unknown is why git has not told them, although the directory is in a repository.
	unknown error
}

// The modes of git.
const (
	gitProgram = "100755"
	gitLink    = "120000"
)

// hasModes is whether the file systems of this machine have the modes of Unix.
const hasModes = runtime.GOOS != "windows"

// indexTimeout is how long git may take to list the files of a directory.
const indexTimeout = time.Minute

// gitModes asks git for the modes of the files below a directory.
func gitModes(dir string) *modes {
	m := &modes{git: map[string]string{}}
	if !inRepository(dir) {
		return m
	}
	ctx, cancel := context.WithTimeout(context.Background(), indexTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "git", "-C", dir, "ls-files", "--stage", "--recurse-submodules", "-z").Output()
	m.unknown = err
	for entry := range strings.SplitSeq(string(out), "\x00") { // MODE HASH STAGE <tab> NAME
		if about, name, ok := strings.Cut(entry, "\t"); ok {
			m.git[strings.ToLower(name)], _, _ = strings.Cut(about, " ")
		}
	}
	return m
}

// inRepository reports whether a directory, or one above it, has a .git.
func inRepository(dir string) bool {
	dir, err := filepath.Abs(dir)
	for below := ""; err == nil && dir != below; dir, below = filepath.Dir(dir), dir {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return true
		}
	}
	return false
}

// mode returns the mode of a file. On Windows, Go calls a file irregular if a driver manages it, as OneDrive does,
// although it reads like any other. A junction is irregular too, and stays so.
func (m *modes) mode(file string, info fs.FileInfo) fs.FileMode {
	mode := info.Mode()
	if m == nil || mode.Type() != fs.ModeIrregular {
		return mode
	}
	if _, err := os.Readlink(file); err == nil {
		return mode
	}
	return mode &^ fs.ModeIrregular
}

// perm returns the permissions of a file. Scripts and programs are executable whatever git says, because git on
// Windows records every new file as 0644.
func (m *modes) perm(file, name string, mode fs.FileMode) fs.FileMode {
	if m == nil {
		return mode.Perm()
	}
	known := m.git[strings.ToLower(name)]
	if !mode.IsRegular() || known == gitProgram || looksExecutable(file) {
		return 0o755
	}
	return 0o644
}

func looksExecutable(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false // whoever sends it tells
	}
	defer f.Close()
	head := make([]byte, 4)
	n, _ := io.ReadFull(f, head) // it may be shorter
	return strings.HasPrefix(string(head[:n]), "#!") || string(head[:n]) == "\x7fELF"
}

// linkMax is the longest target of a link on Linux, in bytes.
const linkMax = 4095

// restoreLink turns the header of a file into that of a link if git knows it as one. Where git may not create links,
// it writes the target into a file.
func (m *modes) restoreLink(h *tar.Header, file string) error {
	if m == nil || h.Typeflag != tar.TypeReg || m.git[strings.ToLower(h.Name)] != gitLink || h.Size > linkMax {
		return nil
	}
	target, err := textfile.Read(file, linkMax)
	if err == nil && len(target) > 0 && !strings.ContainsAny(string(target), "\x00\n") { // else it was replaced
		h.Typeflag, h.Linkname, h.Size, h.Mode = tar.TypeSymlink, string(target), 0, 0o777
	}
	return err
}
