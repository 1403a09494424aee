package containerd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/containerd/containerd/v2/core/mount"
	continuity "github.com/containerd/continuity/fs"

	"slipway/runtime"
)

// fill creates the volumes that do not exist yet, from the image's files, so that a user who is not root can write
// there, if the image allows it. A volume appears whole, so that it exists is the record that it was filled. A crash
// leaves only a partial copy beside it.
func (e *Engine) fill(ctx context.Context, s *runtime.Spec) error {
	for _, m := range s.Mounts {
		if m.Shared == "" && (!m.Fill || exists(m.Source)) {
			continue
		}
		if err := e.fillOne(ctx, s, m); err != nil {
			return fmt.Errorf("volume at %s: copy what the image has there: %w", m.Target, err)
		}
	}
	return nil
}

func (e *Engine) fillOne(ctx context.Context, s *runtime.Spec, m runtime.Mount) error {
	e.filling.Lock() // two processes of a service may share a new volume
	defer e.filling.Unlock()
	withImage := func(use func(root string) error) error {
		layers, err := e.client.SnapshotService(snapshotter).Mounts(ctx, string(s.ID))
		if err != nil {
			return classify(err)
		}
		return mount.WithTempMount(ctx, layers, use)
	}
	switch {
	case m.Fill && !exists(m.Source):
		return withImage(func(root string) error { return copyTo(m.Source, root, m.Target) })
	case m.Shared != "": // the container that created it may have an image without files there
		return fillInPlace(m, withImage)
	}
	return nil
}

// exists is true unless a path is known not to exist.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// copyTo creates dir as a copy of the directory at path below root, or empty if there is none.
func copyTo(dir, root, path string) error {
	from, err := continuity.RootPath(root, path)
	if err != nil {
		return err
	}
	if info, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return os.Mkdir(dir, 0o755)
	}
	part := dir + "@part" // no volume has such a name
	if err := os.RemoveAll(part); err != nil {
		return err
	}
	defer os.RemoveAll(part) // already renamed, unless something failed
	if err := continuity.CopyDir(part, from); err != nil {
		return err
	}
	if err := syncTree(part); err != nil { // or a power cut could leave empty files, which nothing fills again
		return err
	}
	return os.Rename(part, dir) // never replaces a directory
}

// syncTree writes the files and directories below dir to the disk.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() && !entry.Type().IsRegular() {
			return err
		}
		return syncFile(path)
	})
}
