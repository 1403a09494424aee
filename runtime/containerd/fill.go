package containerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/containerd/containerd/v2/core/mount"
	continuity "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"

	"slipway/runtime"
)

// fill creates the volumes that do not exist yet, from the image's files, so that a user who is not root can write
// there, if the image allows it. A volume appears whole, so that it exists is the record that it was filled. A crash
// leaves only a partial copy beside it.
func (e *Engine) fill(ctx context.Context, s *runtime.Spec) error {
	for _, m := range s.Mounts {
		if err := e.fillOne(ctx, s, m); err != nil {
			return fmt.Errorf("volume at %s: copy what the image has there: %w", m.Target, err)
		}
	}
	if s.Preload == nil {
		return nil
	}
	return e.withRoot(ctx, s, s.Preload)
}

// withRoot mounts the file system of a container that has no task yet.
func (e *Engine) withRoot(ctx context.Context, s *runtime.Spec, use func(root string) error) error {
	layers, err := e.client.SnapshotService(snapshotter).Mounts(ctx, string(s.ID))
	if err != nil {
		return classify(err)
	}
	return mount.WithTempMount(ctx, layers, use)
}

func (e *Engine) fillOne(ctx context.Context, s *runtime.Spec, m runtime.Mount) error {
	withImage := func(use func(root string) error) error { return e.withRoot(ctx, s, use) }
	if m.Exact {
		if err := withImage(func(root string) error { return replaceLink(root, m) }); err != nil {
			return err
		}
	}
	if m.Shared == "" && (!m.Fill || exists(m.Source)) {
		return nil
	}
	e.filling.Lock() // two processes of a service may share a new volume
	defer e.filling.Unlock()
	switch {
	case m.Fill && !exists(m.Source):
		return withImage(func(root string) error { return copyTo(m.Source, root, m.Target) })
	case m.Shared != "": // the container that created it may have an image without files there
		return fillInPlace(m, withImage)
	}
	return nil
}

// replaceLink does what Mount.Exact says, in the container's files at root. The directory gets its parent's owner.
func replaceLink(root string, m runtime.Mount) error {
	parent, err := continuity.RootPath(root, filepath.Dir(m.Target))
	if err != nil {
		return err
	}
	if resolved, err := continuity.RootPath(root, m.Target); err != nil || resolved != parent {
		return err
	}
	var owner unix.Stat_t
	if err := unix.Stat(parent, &owner); err != nil {
		return err
	}
	name := filepath.Base(m.Target)
	if _, err := os.Readlink(filepath.Join(m.Source, name)); err == nil { // earlier versions copied it into the volume
		if err := os.Remove(filepath.Join(m.Source, name)); err != nil {
			return err
		}
	}
	dir := filepath.Join(parent, name)
	return cmp.Or(os.Remove(dir), os.Mkdir(dir, 0o700), os.Lchown(dir, int(owner.Uid), int(owner.Gid)))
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
