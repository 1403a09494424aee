// Package vault keeps the files that restores need and that are too many for the state: the WAL and the base backups of
// Postgres, and the backups of volumes.
//
// A file has a name such as "wal/VQKZHWMRTBA/base/1", and never changes. Each feature owns a first folder, and removes
// what it needs no more.
package vault

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/durable"
)

// File describes a file of the vault.
type File struct {
	Name string
	// Size is the disk space that it takes.
	Size api.Bytes
	// InBucket means that the bucket of the rack has it too.
	InBucket bool
}

// Store is the vault of a server. It is safe for concurrent use.
type Store struct{ dir string }

// Open opens the vault in a directory, and creates it if necessary.
func Open(dir string) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return &Store{dir}, nil
}

// Put stores everything from r, or nothing. It does not compress. If the name is taken, the error has the code conflict.
func (s *Store) Put(_ context.Context, name string, r io.Reader) (File, error) {
	at := filepath.Join(s.dir, name)
	if _, err := os.Lstat(at); err == nil {
		return File{}, api.Errorf(api.CodeConflict, "the vault has %s already", name)
	}
	if err := os.MkdirAll(filepath.Dir(at), 0o700); err != nil {
		return File{}, err
	}
	n, err := durable.Write(at, func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
	return File{Name: name, Size: api.Bytes(n)}, err
}

// Get reads a file. If there is none, the error has the code not_found. The reader fails if the file is damaged.
func (s *Store) Get(_ context.Context, name string) (io.ReadCloser, error) {
	f, err := os.Open(filepath.Join(s.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, api.Errorf(api.CodeNotFound, "the vault does not have %s", name)
	}
	return f, err
}

// List returns the files below a folder, sorted by name.
func (s *Store) List(_ context.Context, folder string) (all []File, err error) {
	err = fs.WalkDir(os.DirFS(s.dir), path.Clean(folder), func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			return ignoreGone(err)
		}
		info, err := e.Info()
		if err == nil {
			all = append(all, File{Name: name, Size: api.Bytes(info.Size())})
		}
		return ignoreGone(err)
	})
	return all, err
}

// Remove removes files. It is no error if one does not exist.
func (s *Store) Remove(_ context.Context, names ...string) error {
	for _, name := range names {
		if err := ignoreGone(os.Remove(filepath.Join(s.dir, name))); err != nil {
			return err
		}
	}
	return nil
}

// Free returns the free space on the disk of the vault.
func (s *Store) Free() (api.Bytes, error) {
	var st unix.Statfs_t
	err := unix.Statfs(s.dir, &st)
	return api.Bytes(st.Bavail) * api.Bytes(st.Bsize), err
}

func ignoreGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
