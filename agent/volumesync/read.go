package volumesync

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"slipway/api"
)

// Paths in a volume.
const (
	ownDir     = ".slipway"
	recordPath = ownDir + "/source.json"
	partPath   = ownDir + "/part"
)

// record says what a volume has received.
type record struct {
	// Version names the source and its place. It is empty during an update, whose files are in Pending.
	Version string `json:"version,omitempty"`
	Copied  tree   `json:"copied,omitempty"`
	Pending tree   `json:"pending,omitempty"`

	Conflicts conflicts `json:"conflicts,omitzero"`
}

func versionOf(at, digest string) string { return at + "@" + digest }

// Has reports whether a volume has received the source with a digest at a path.
func Has(dir, at, digest string) bool {
	volume, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer volume.Close()
	return readRecord(volume).Version == versionOf(at, digest)
}

// readRecord returns an empty record if it is missing or damaged. All files then count as the app's own.
func readRecord(volume *os.Root) (r record) {
	text, err := readStart(volume, recordPath)
	if err != nil || json.Unmarshal(text, &r) != nil || r.Copied == nil {
		return record{Copied: tree{}, Pending: r.Pending}
	}
	return r
}

// readStart reads enough of a regular file to tell it from each file of a source.
func readStart(root *os.Root, name string) ([]byte, error) {
	if info, err := root.Lstat(name); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(fs.ErrNotExist, err)
	}
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat() // a pipe that has just taken its place has no size
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(f, min(info.Size(), int64(api.ConfigBytesMax)+1)))
}

func fileEntry(content []byte, mode fs.FileMode) entry {
	return entry{Sum: fmt.Sprintf("%x", sha256.Sum256(content)), Executable: mode&0o100 != 0,
		Binary: bytes.IndexByte(content, 0) >= 0, SQLite: bytes.HasPrefix(content, []byte("SQLite format 3\x00"))}
}

// readSource describes a file or directory without links, as if it were at a path of the volume.
func readSource(source, at string) (tree, map[string][]byte, error) {
	all, contents := tree{}, map[string][]byte{}
	err := filepath.Walk(source, func(file string, info fs.FileInfo, err error) error {
		switch name := path.Join(at, file[len(source):]); {
		case err != nil:
		case name == ownDir && info.IsDir(): // somebody has copied the volume into the source
			return fs.SkipDir
		case name == ownDir:
		case info.IsDir():
			all[name] = entry{Sum: directory}
		default:
			contents[name], err = os.ReadFile(file)
			all[name] = fileEntry(contents[name], info.Mode())
		}
		return err
	})
	return all, contents, err
}

// look adds what a volume has at a path, and above it. There is nothing below a link.
func (t tree) look(volume *os.Root, name string) error {
	if _, known := t[name]; known || !filepath.IsLocal(name) {
		return nil
	}
	t[name] = entry{}
	if above := path.Dir(name); name != "." {
		if err := t.look(volume, above); err != nil || t[above].Sum != directory {
			return err
		}
	}
	info, err := volume.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
	case info.IsDir():
		t[name] = entry{Sum: directory}
	case !info.Mode().IsRegular():
		t[name] = entry{Sum: other}
	default:
		var content []byte
		content, err = readStart(volume, name)
		t[name] = fileEntry(content, info.Mode())
		if t[name].SQLite && err == nil {
			err = t.look(volume, name+"-wal")
		}
	}
	return err
}
