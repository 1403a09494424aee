package files

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// rescue sends a stray as the backup of a volume that has nothing else.
func (j *job) rescue(ctx context.Context) error {
	j.dir = filepath.Join(j.work, "volumes")
	if err := j.cfg.Strays.Place(j.Directory, j.Stray, filepath.Join(j.dir, j.Path)); err != nil {
		return err
	}
	return j.backUp(ctx)
}

// put puts what was staged under a name into the volume.
func (j *job) put(staged, live int, name string) error {
	if j.Merge {
		if merged, err := merge(staged, live, name); merged || err != nil {
			return err
		}
	}
	return j.swapWithCompanions(staged, live, name)
}

// merge moves the files of a directory into that of the same name elsewhere, and replaces nothing there. It returns
// false unless both are directories.
func merge(from, to int, name string) (bool, error) {
	var both [2]*os.File
	for i, parent := range []int{from, to} {
		fd, err := unix.Openat(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) || errors.Is(err, unix.ENOENT) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		both[i] = os.NewFile(uintptr(fd), name)
		defer both[i].Close()
	}
	names, err := both[0].Readdirnames(0)
	for i := 0; i < len(names) && err == nil; i++ {
		from, to = int(both[0].Fd()), int(both[1].Fd())
		if err = unix.Renameat2(from, names[i], to, names[i], unix.RENAME_NOREPLACE); errors.Is(err, unix.EEXIST) {
			_, err = merge(from, to, names[i])
		}
	}
	return true, errors.Join(err, both[1].Sync())
}
