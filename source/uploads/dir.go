// Package uploads unpacks the sources that a server receives, and declares how they are read. The reader itself is
// cmd/slipwayd/upload, which runs source in a confined process.
package uploads

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
)

// The limits of uploads.
const (
	UnpackedMax   = 512 * api.MiB
	FilesMax      = 50_000
	ConcurrentMax = 4 // for the console and for the API, on one server
	pathMax       = 4095
	indexMax      = 16 * api.MiB    // of a zip; it is read into memory
	tarMax        = 2 * UnpackedMax // entries that are left out also take time
	windowMax     = 32 << 20        // the memory of the zstd decoder
)

// Dir is a temporary directory with the files of one upload.
type Dir struct {
	Files int      // how many entries it has
	Notes []string // what was left out

	dir   string
	root  *os.Root        // of Path(); nothing can be written outside it
	room  api.Bytes       // that is left
	named string          // the name of a single file that was sent
	links map[string]bool // by their names as they were sent
	sums  []string        // a digest of each entry
}

// Create creates the directory below another one. Call Remove afterwards, even if Create fails.
func (u *Dir) Create(below string) (err error) {
	u.links, u.room = map[string]bool{}, UnpackedMax
	if below != "" {
		err = os.MkdirAll(below, 0o700)
	}
	if err == nil {
		u.dir, err = os.MkdirTemp(below, "upload")
	}
	if err == nil {
		err = os.Mkdir(u.Path(), 0o755)
	}
	if err == nil {
		u.root, err = os.OpenRoot(u.Path())
	}
	return err
}

// Remove deletes the directory.
func (u *Dir) Remove() error {
	if u.root != nil {
		u.root.Close()
	}
	return os.RemoveAll(u.dir)
}

// Path returns where the files are.
func (u *Dir) Path() string { return filepath.Join(u.dir, "source") }

// Sums returns a digest of each entry, independent of the order in which the entries arrived.
func (u *Dir) Sums() []string { return slices.Sorted(slices.Values(u.sums)) }

// thousands formats a limit of four to six digits.
func thousands(n int) string { return fmt.Sprintf("%d,%03d", n/1000, n%1000) }

// AddFile adds a file without a mode. As on Windows, scripts and programs become executable.
func (u *Dir) AddFile(name string, r io.Reader) error {
	content, mode := bufio.NewReader(r), fs.FileMode(0o644)
	if head, _ := content.Peek(4); bytes.HasPrefix(head, []byte("#!")) || string(head) == "\x7fELF" { // it may be shorter
		mode = 0o755
	}
	return u.add(name, mode, content)
}

// linkIn returns the link that a path is or passes through, or "".
func (u *Dir) linkIn(name string) string {
	for end := len(name); end > 0; end = strings.LastIndexByte(name[:end], '/') {
		if u.links[name[:end]] {
			return name[:end]
		}
	}
	return ""
}

// add writes a file, a directory or a link. It leaves out other things, and repositories.
func (u *Dir) add(name string, mode fs.FileMode, content io.Reader) error {
	clean := path.Clean(name)
	steps := strings.Split(clean, "/")
	switch {
	case !filepath.IsLocal(clean):
		return fmt.Errorf("%.200q is outside its directory", name)
	case clean == "." || slices.Contains(steps, ".git") || steps[0] == "__MACOSX":
		return nil
	case len(clean) > pathMax:
		return fmt.Errorf("%.200q is longer than %s bytes; leave it out", name, thousands(pathMax))
	}
	if link := u.linkIn(clean); link != "" { // MkdirAll would create all directories of its target, uncounted
		return fmt.Errorf("%.200q passes through the link %.200q; pack the file under its real path", name, link)
	}
	if _, err := u.root.Lstat(path.Dir(clean)); err != nil {
		u.Files += len(steps) - 1 // its directories may all be new
	}
	if u.Files++; u.Files > FilesMax {
		return fmt.Errorf("it has more than %s files; leave out what the build does not need", thousands(FilesMax))
	}
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %d ", clean, mode)
	content = io.TeeReader(content, sum)
	err := u.root.MkdirAll(path.Dir(clean), 0o755)
	switch {
	case err != nil:
	case mode.IsDir():
		err = u.root.MkdirAll(clean, 0o755)
	case mode&fs.ModeSymlink != 0:
		var to []byte
		if to, err = io.ReadAll(io.LimitReader(content, pathMax)); err == nil {
			err, u.links[clean] = u.root.Symlink(string(to), clean), true
		}
	case mode.IsRegular():
		err = u.write(clean, mode.Perm()|0o600, content)
	}
	u.sums = append(u.sums, fmt.Sprintf("%x", sum.Sum(nil)))
	if failed, ok := errors.AsType[*fs.PathError](err); ok { // its path is that on the server
		return fmt.Errorf("%.200q: %w", name, failed.Err)
	}
	return err
}

func (u *Dir) write(name string, mode fs.FileMode, content io.Reader) error {
	f, err := u.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	n, err := io.Copy(f, io.LimitReader(content, int64(u.room)+1))
	if u.room -= api.Bytes(n); u.room < 0 {
		err = fmt.Errorf("it is larger than %s when it is unpacked; leave out what the build does not need", UnpackedMax)
	}
	return cmp.Or(err, f.Chmod(mode), f.Close())
}

// Finish makes the upload a source, and returns the name of its manifest or Compose file; "" for the usual ones. file
// is the name that the user has given, and pasted a Compose file.
func (u *Dir) Finish(file, pasted string) (string, error) {
	if file != "" && !filepath.IsLocal(file) {
		return "", api.Errorf(api.CodeInvalid, "%.200q is not in the source; name a file like compose.prod.yaml", file)
	}
	if err := cmp.Or(u.descend(), u.dropLinks()); err != nil {
		return "", fmt.Errorf("unpack the upload: %w", err)
	}
	if strings.TrimSpace(pasted) == "" {
		if file == "" {
			file = u.named
		}
		return file, nil
	}
	const name = "compose.yaml"
	if err := u.add(name, 0o644, strings.NewReader(pasted)); err != nil || u.named != "" || file != "" {
		return "", api.Errorf(api.CodeInvalid, "you have pasted a Compose file and chosen one; leave out one of the two")
	}
	return name, nil
}

// descend makes the only directory of the upload its top: browsers and most archives send its name too.
func (u *Dir) descend() error {
	entries, err := os.ReadDir(u.Path())
	if err != nil || len(entries) != 1 || !entries[0].IsDir() {
		return err
	}
	outer := filepath.Join(u.dir, "outer")
	err = cmp.Or(u.root.Close(), os.Rename(u.Path(), outer))
	if err == nil {
		err = cmp.Or(os.Rename(filepath.Join(outer, entries[0].Name()), u.Path()), os.Remove(outer))
	}
	if err == nil {
		u.root, err = os.OpenRoot(u.Path())
	}
	return err
}

// dropLinks removes the links that lead out of the source. On this server, they would lead to its files.
func (u *Dir) dropLinks() error {
	if len(u.links) == 0 {
		return nil
	}
	var out []string
	err := fs.WalkDir(u.root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type()&fs.ModeSymlink != 0 {
			if _, err := u.root.Stat(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
				out = append(out, name)
			}
		}
		return err
	})
	for _, name := range out {
		err = cmp.Or(err, u.root.Remove(name))
	}
	if len(out) > 0 {
		u.Notes = append(u.Notes, "left out links that point outside the source: "+strings.Join(out[:min(len(out), 5)], ", "))
	}
	return err
}
