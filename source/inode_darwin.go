package source

import (
	"io/fs"
	"syscall"
	"time"
)

// inodeOf returns the number of the inode of a file, and when that has last changed.
func inodeOf(info fs.FileInfo) (inode uint64, changed time.Time, ok bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, changed, false
	}
	return s.Ino, time.Unix(s.Ctimespec.Unix()), true
}
