package source

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/moby/patternmatcher"
)

// addHeld lets the source have the files that the rack holds, unless it has its own.
func (s *source) addHeld(files map[string]string) (err error) {
	s.held = maps.Clone(files)
	maps.DeleteFunc(s.held, func(name, _ string) bool {
		_, err := os.Lstat(filepath.Join(s.dir, name))
		return !errors.Is(err, fs.ErrNotExist) || !filepath.IsLocal(name)
	})
	if _, ok := s.held[ignoreFile]; ok {
		s.ignores[0], err = s.readIgnore(ignoreFile)
	}
	return err
}

// readIgnore reads an ignore list of the source, which may be one that the rack holds.
func (s *source) readIgnore(name string) (*patternmatcher.PatternMatcher, error) {
	if text, ok := s.held[name]; ok {
		return parseIgnore(name, []byte(text))
	}
	return readIgnore(s.dir, name)
}

func writeHeld(t *tar.Writer, files map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		h := &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: int64(len(files[name])),
			ModTime: time.Unix(0, 0)}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		if _, err := io.WriteString(t, files[name]); err != nil {
			return err
		}
	}
	return nil
}
