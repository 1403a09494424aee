package agent

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// The ballast also holds back inodes, as empty files: at most spareInodesMax, and at most one part in spareInodesPart.
const spareInodesMax, spareInodesPart = 2048, 50

func (b Ballast) inodesDir() string { return string(b) + ".inodes" }

// spareInodes returns the ballast's empty files, how many it should have, and how many inodes are free.
func (b Ballast) spareInodes() (files []fs.DirEntry, whole, free int64, err error) {
	if b == "" {
		return nil, 0, 0, nil
	}
	all, free, err := countInodes(filepath.Dir(string(b)))
	if err == nil {
		files, err = os.ReadDir(b.inodesDir())
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return files, min(all/spareInodesPart, spareInodesMax), free, err
}

// shrinkInodes is shrinkFile for inodes.
func (b Ballast) shrinkInodes(part func(held, whole int64) int64) error {
	files, whole, free, err := b.spareInodes()
	given := part(int64(len(files)), whole)
	if err != nil || free >= given {
		return err
	}
	for _, f := range files[:given] {
		if err := os.Remove(filepath.Join(b.inodesDir(), f.Name())); err != nil {
			return err
		}
	}
	return nil
}

// fillInodes is fillFile for inodes.
func (b Ballast) fillInodes() error {
	files, whole, free, err := b.spareInodes()
	if err != nil || int64(len(files)) >= whole || free < 4*whole {
		return err
	}
	if err := os.MkdirAll(b.inodesDir(), 0o700); err != nil {
		return err
	}
	for i := range int(whole) {
		if err := os.WriteFile(filepath.Join(b.inodesDir(), strconv.Itoa(i)), nil, 0o600); err != nil {
			return err
		}
	}
	return nil
}
