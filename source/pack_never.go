package source

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"slipway/api"
)

// isRackData reports whether a directory is the data directory of a rack. If only its owner may read it, what is
// visible from outside decides.
func isRackData(dir string) bool {
	return api.IsRackData(func(file string) bool {
		_, err := os.Lstat(filepath.Join(dir, file))
		if errors.Is(err, fs.ErrPermission) {
			_, err = os.Lstat(filepath.Join(dir, path.Dir(file)))
		}
		return err == nil
	})
}

// neverSent reports whether a path is never sent, whatever the ignore lists say. These are the data of a rack, because
// its tokens would end up in the image of an app, and, without keepGit, the Git repository, because it still contains
// files that were deleted long ago.
func (s *source) neverSent(rel string, d fs.DirEntry) bool {
	return d.Name() == ".git" && !s.keepGit || d.IsDir() && isRackData(filepath.Join(s.dir, rel))
}
