package durable

import (
	"os"
	"path/filepath"
)

// Clear removes everything in a directory, or creates it. It does not replace an existing directory, because a full
// disk has no room for a new one.
func Clear(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}
