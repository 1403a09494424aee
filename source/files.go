package source

import (
	"errors"
	"io/fs"
	"path"
	"path/filepath"

	"github.com/moby/patternmatcher"
)

// Files knows which files of a directory are part of a build.
type Files struct {
	source *source
	dirs   map[string][]patternmatcher.MatchInfo // results for directories
}

// OpenFiles returns the files that a build of the manifest gets.
func OpenFiles(dir string, m ManifestFile) (*Files, error) {
	src, err := open(dir, m, nil)
	if err == nil && src == nil { // nothing is built
		src, err = openSource(dir, m.Name)
	}
	if err != nil {
		return nil, err
	}
	return &Files{source: src, dirs: map[string][]patternmatcher.MatchInfo{}}, nil
}

// Dir is the directory, without links in its path.
func (f *Files) Dir() string { return f.source.dir }

// Text reads a text below the directory.
func (f *Files) Text(name string) ([]byte, error) {
	return readText(f.source.dir, filepath.FromSlash(name))
}

// Skips reports whether a file is left out. whole means that everything below it is left out too. The caller must have
// asked about the directories above it before.
func (f *Files) Skips(name string, d fs.DirEntry) (skip, whole bool, err error) {
	skip, err = f.source.skips(name, d, f.dirs)
	if errors.Is(err, fs.SkipDir) {
		return true, true, nil
	}
	return skip, false, err
}

// Perm returns the permissions that a build gets for a file.
func (f *Files) Perm(name string, mode fs.FileMode) fs.FileMode {
	return f.source.modes.perm(filepath.Join(f.source.dir, filepath.FromSlash(name)), name, mode)
}

// ContextIgnores returns a function that reports whether the builder ignores a file of a build context. dir is the
// context below the source, and dockerfile the name of its Dockerfile.
func (f *Files) ContextIgnores(dir, dockerfile string) (func(name string) bool, error) {
	ignore, err := readIgnore(f.source.dir, path.Join(filepath.ToSlash(dir), dockerfile+ignoreFile))
	if errors.Is(err, fs.ErrNotExist) {
		ignore, err = readIgnore(f.source.dir, path.Join(filepath.ToSlash(dir), ignoreFile))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return func(name string) bool {
		out, err := ignore.MatchesOrParentMatches(name)
		return out && err == nil
	}, nil
}
