package containerd

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/containerd/v2/core/mount"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	// smallLayerMax is the number of files and directories up to which a layer is synced file by file.
	smallLayerMax = 64
	// writeBackEvery is how often the file system is synced while a layer is being unpacked.
	writeBackEvery = time.Second
)

// writeDurably calls write, which fills a snapshot, and returns when the snapshot's files are on disk. The daemon syncs
// only its record of a snapshot. After a power cut, that record would otherwise stand for empty files.
func writeDurably(mounts []mount.Mount, write func() error) error {
	dir, err := os.Open(writableDir(mounts)) // first, because syncfs reports the write errors since then
	if err != nil {
		return err
	}
	defer dir.Close()

	written := make(chan struct{})
	var background errgroup.Group
	background.Go(func() error { return writeBack(dir, written) })
	err = write()
	close(written)
	if err := cmp.Or(err, background.Wait()); err != nil {
		return err
	}
	return syncLayer(dir)
}

// writableDir returns the directory that holds what is written to a snapshot.
func writableDir(mounts []mount.Mount) (dir string) {
	for _, m := range mounts {
		upper, _ := overlayDirs(m)
		dir = cmp.Or(upper, m.Source) // the first layer is a bind mount
	}
	return dir
}

// writeBack keeps the disk busy until written is closed, so that little of a large layer is left for the final sync.
func writeBack(dir *os.File, written <-chan struct{}) error {
	for {
		select {
		case <-written:
			return nil
		case <-time.After(writeBackEvery):
		}
		if err := syncFileSystem(dir); err != nil {
			return err
		}
	}
}

// syncLayer writes a layer to disk. One sync of the file system is fastest for many files, but it also waits for the
// data of all other programs. A small layer, such as the result of an edit, avoids that wait.
func syncLayer(dir *os.File) error {
	paths, small := listSmallLayer(dir.Name())
	if !small {
		return syncFileSystem(dir)
	}
	var group errgroup.Group // concurrent syncs share a commit of the journal
	for _, path := range paths {
		group.Go(func() error { return syncFile(path) })
	}
	return group.Wait()
}

// listSmallLayer returns the paths in a layer if there are few, and each can be synced. Symbolic links and whiteouts
// cannot.
func listSmallLayer(dir string) (paths []string, small bool) {
	small = true
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error { // the callback returns no error
		if err != nil || len(paths) == smallLayerMax || !entry.IsDir() && !entry.Type().IsRegular() {
			small = false
			return fs.SkipAll
		}
		paths = append(paths, path)
		return nil
	})
	return paths, small
}

func syncFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func syncFileSystem(dir *os.File) error {
	return os.NewSyscallError("syncfs", unix.Syncfs(int(dir.Fd())))
}
