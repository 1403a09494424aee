package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// unfinished begins the names of new contents of a file until they replace it.
func unfinished(path string) string { return "." + filepath.Base(path) + "-" }

// Retire gives the content of a file a second name. Wipe finds it there after the file was replaced.
func Retire(path string) error {
	old := filepath.Join(filepath.Dir(path), unfinished(path)+"old")
	if err := os.Remove(old); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Link(path, old)
}

// Wipe overwrites and removes former contents of a file: what Retire was called for, and what interrupted writes have
// left. So they are not in free blocks of the disk either, unless the file system never writes in place. Nothing may
// write the file at the same time.
func Wipe(path string) error {
	now, err := os.Stat(path)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), unfinished(path)) {
			continue
		}
		if err := wipe(filepath.Join(filepath.Dir(path), e.Name()), now); err != nil {
			return err
		}
	}
	return nil
}

// wipe removes a file, and overwrites it unless it is the one that is in use.
func wipe(path string, used fs.FileInfo) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close() // it was synced, or an error is returned
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !os.SameFile(info, used) {
		if _, err := io.CopyN(f, zeros{}, info.Size()); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return os.Remove(path)
}

// zeros reads as zeros without an end.
type zeros struct{}

// Read implements io.Reader.
func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
