// Package damage recognizes damaged files, sets them aside, and collects the repairs that a program has made.
//
// A file is damaged only if it could be read and its content is wrong. A full disk, a lock, a missing permission or an
// I/O error is an ordinary error, and must never lead to a repair.
package damage

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"slipway/internal/durable"
)

// Suffix is appended to the name of a file that was set aside.
const Suffix = ".damaged"

// Error says that a file is damaged.
type Error struct {
	Path  string
	Cause string
}

// Error implements error.
func (e *Error) Error() string { return e.Path + " is damaged: " + e.Cause }

// Errorf returns an *Error.
func Errorf(path, format string, args ...any) error {
	return &Error{Path: path, Cause: fmt.Sprintf(format, args...)}
}

// Of returns the damage that an error reports, or nil for any other error.
func Of(err error) *Error {
	var found *Error
	errors.As(err, &found)
	return found
}

// SetAside renames a file or directory, if it exists. It replaces what was set aside under that name before.
func SetAside(path string) error { return MoveAside(path, path) }

// MoveAside is SetAside to another place on the same file system. Suffix is appended to the new name.
func MoveAside(path, to string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(os.RemoveAll(to+Suffix), os.Rename(path, to+Suffix)); err != nil {
		return fmt.Errorf("set the damaged %s aside: %w", path, err)
	}
	return durable.SyncDir(filepath.Dir(path))
}

// CheckFile returns an *Error if a file exists and does not contain what it should.
func CheckFile(path, what string, valid func([]byte) bool) error {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && !valid(content) {
		return Errorf(path, "it does not contain %s", what)
	}
	return err
}

// CheckJSON checks a file that contains a JSON object.
func CheckJSON(path string) error {
	return CheckFile(path, "valid JSON", func(content []byte) bool { return json.Unmarshal(content, &struct{}{}) == nil })
}

// CheckKey checks a file that contains 32 random bytes.
func CheckKey(path string) error {
	zeros := make([]byte, 32)
	return CheckFile(path, "a key", func(key []byte) bool { return len(key) == len(zeros) && !bytes.Equal(key, zeros) })
}

// blobMax is the size of the largest blob that CheckBlobs reads. Manifests and configurations of images are smaller.
const blobMax = 256 << 10

// CheckBlobs checks the small files in a directory whose files are named after their SHA-256.
func CheckBlobs(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if info, err := e.Info(); err != nil || info.Size() > blobMax || len(e.Name()) != 2*sha256.Size {
			continue
		}
		matches := func(content []byte) bool { return fmt.Sprintf("%x", sha256.Sum256(content)) == e.Name() }
		if err := CheckFile(filepath.Join(dir, e.Name()), "the data with that digest", matches); err != nil {
			return err
		}
	}
	return nil
}
