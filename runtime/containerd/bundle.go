package containerd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/core/mount"
	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// A bundle is the daemon's directory for a task, in which the root of the container is mounted. When a shim dies, the
// daemon cleans up, and removes the bundle last. On a busy machine it runs out of time, and does not try again until
// its next start. The mount then stays, and the daemon refuses a new task with that ID. So the engine finishes the job.

// cleanupWait limits the wait for the daemon to clean up after a shim. By default, it gives up after 5 seconds.
const cleanupWait = 6 * time.Second

// RuncRoot is where shims keep the state of runc, by namespace, whatever the daemon's own directory is.
const RuncRoot = "/run/containerd/runc"

// isBundle reports whether a directory is the bundle of a task in a namespace.
func isBundle(dir, namespace string) bool {
	return strings.HasSuffix(filepath.Dir(dir), "/io.containerd.runtime.v2.task/"+namespace)
}

// mountedRoots lists the roots that are mounted in the bundles of a namespace.
func mountedRoots(namespace string) ([]*mountinfo.Info, error) {
	return mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return !isBundle(filepath.Dir(m.Mountpoint), namespace), false
	})
}

// UnmountRoots unmounts the roots of all containers of a namespace. It needs no daemon.
func UnmountRoots(namespace string) error {
	roots, err := mountedRoots(namespace)
	for _, root := range roots {
		err = errors.Join(err, mount.UnmountAll(root.Mountpoint, unix.MNT_DETACH))
	}
	if err != nil {
		return fmt.Errorf("unmount the roots of containers: %w", err)
	}
	return nil
}

// noteBundle learns from one bundle where all are. The daemon has no call that tells.
func (e *Engine) noteBundle(dir string) {
	if all := filepath.Dir(dir); isBundle(dir, e.cfg.Namespace) {
		e.bundles.Store(&all)
	}
}

// bundleOf returns the bundle of a container, or "" if it finds none.
func (e *Engine) bundleOf(id api.ProcessID) string {
	if e.bundles.Load() == nil {
		if roots, _ := mountedRoots(e.cfg.Namespace); len(roots) > 0 {
			e.noteBundle(filepath.Dir(roots[0].Mountpoint))
		}
	}
	all := e.bundles.Load()
	if all == nil {
		return ""
	}
	bundle := filepath.Join(*all, string(id))
	if _, err := os.Stat(bundle); err != nil {
		return ""
	}
	return bundle
}

// awaitCleanup gives the daemon its time to remove a bundle. It fails only if the context ends.
func (e *Engine) awaitCleanup(ctx context.Context, id api.ProcessID) error {
	within(ctx, cleanupWait, func() bool { return e.bundleOf(id) == "" })
	return context.Cause(ctx)
}

// removeBundle removes a bundle that the daemon has given up. Nothing may run in the container.
func (e *Engine) removeBundle(id api.ProcessID) error {
	bundle := e.bundleOf(id)
	if bundle == "" {
		return nil
	}
	switch pid, err := e.shimOf(id); {
	case err != nil:
		return err
	case pid != 0: // it would go on to remove the bundle of the next task
		return api.Errorf(api.CodeUnavailable, "containerd is still cleaning up; try again")
	}
	if err := os.RemoveAll(filepath.Join(RuncRoot, e.cfg.Namespace, string(id))); err != nil {
		return err
	}
	root := filepath.Join(bundle, "rootfs")
	if err := mount.UnmountAll(root, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount %s: %w", root, err)
	}
	// This fails unless the root is empty, so nothing is deleted through a mount.
	if err := os.Remove(root); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(bundle)
}
