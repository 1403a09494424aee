package source

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"github.com/moby/patternmatcher"

	"slipway/internal/configs"
	"slipway/manifest"
)

// configPaths returns the files and directories that the configs of the manifest name.
func (m ManifestFile) configPaths() (paths []string) {
	for _, c := range manifest.SourceFiles(m.Text) {
		paths = append(paths, c.File)
	}
	return paths
}

// CheckConfigs returns an error if the files that the configs of the manifest name cannot be sent from a directory.
func (m ManifestFile) CheckConfigs(dir string) error {
	paths := m.configPaths()
	if len(paths) == 0 {
		return nil
	}
	src, err := openSource(dir)
	if err != nil {
		return err
	}
	return src.keepConfigs(paths)
}

// keepConfigs sends the configs at some paths, with what their links lead to, whatever the ignore lists say.
func (s *source) keepConfigs(paths []string) error {
	found, err := configs.Find(onDisk{s}, paths)
	if err != nil {
		return err
	}
	for _, link := range found.Links {
		s.keep[link] = true
	}
	for _, items := range found.Items {
		for _, item := range items {
			s.keep[item.From] = true
		}
	}
	return nil
}

// ignoreOthers leaves out all that is not kept. If nothing is built, the directory may hold much that is not for the
// rack, such as the data of Compose.
func (s *source) ignoreOthers() error {
	all, err := patternmatcher.New([]string{"**"})
	s.ignores = []*patternmatcher.PatternMatcher{all}
	return err
}

// onDisk is the configs.Source of a directory, without what is never sent.
type onDisk struct{ *source }

// Stat implements configs.Source.
func (d onDisk) Stat(name string) (e configs.Entry, err error) {
	file := filepath.Join(d.dir, filepath.FromSlash(name))
	info, err := os.Lstat(file)
	switch {
	case errors.Is(err, syscall.ENOTDIR), err == nil && name != "." && d.neverSent(name, fs.FileInfoToDirEntry(info)):
		return e, fs.ErrNotExist
	case err != nil:
		return e, err
	case info.Mode()&fs.ModeSymlink != 0:
		e.Link, err = os.Readlink(file)
	}
	e.Mode, e.Size, e.Link = info.Mode(), info.Size(), filepath.ToSlash(e.Link)
	return e, err
}

// List implements configs.Source. Sockets, pipes and devices are left out, as in the archive.
func (d onDisk) List(dir string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(d.dir, filepath.FromSlash(dir)))
	for _, e := range entries {
		if e.Type()&^(fs.ModeDir|fs.ModeSymlink) == 0 && !d.neverSent(path.Join(dir, e.Name()), e) {
			names = append(names, e.Name())
		}
	}
	return names, err
}
