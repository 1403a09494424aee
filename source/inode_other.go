//go:build !linux && !darwin

package source

import (
	"io/fs"
	"time"
)

// inodeOf knows nothing here, so all files are read.
func inodeOf(fs.FileInfo) (inode uint64, changed time.Time, ok bool) { return 0, changed, false }
