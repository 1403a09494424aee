package containerd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/kernelversion"
	"golang.org/x/sys/unix"

	"slipway/internal/userns"
)

// CheckUsers returns why containers cannot have user namespaces here, with their volumes in a directory. It tries what
// each of them needs.
func (e *Engine) CheckUsers(ctx context.Context, volumes string) error {
	if ok, err := kernelversion.GreaterEqualThan(kernelversion.KernelVersion{Kernel: 5, Major: 19}); !ok {
		return errors.Join(errors.New("overlayfs maps owners only from Linux 5.19 on"), err)
	}
	ids := userns.Numbered(0)
	if err := mountsOwnKernelFiles(ctx, ids); err != nil {
		return err
	}
	layers, err := e.LayersDir(ctx)
	if err != nil {
		return err
	}
	users, err := mount.GetUsernsFD(ids.Mapping(), ids.Mapping())
	if err != nil {
		return err
	}
	defer users.Close()
	for _, dir := range []string{layers, volumes} {
		if err := canMap(dir, users); err != nil {
			return fmt.Errorf("the file system of %s maps no owners: %w", filepath.Clean(dir), err)
		}
	}
	return nil
}

// mountsOwnKernelFiles mounts /proc and /sys in a new user namespace. The kernel refuses that if the node hides parts
// of its own, as in a container.
func mountsOwnKernelFiles(ctx context.Context, ids userns.Range) error {
	mapping := []syscall.SysProcIDMap{{HostID: int(ids), Size: userns.Size}}
	cmd := exec.CommandContext(ctx, "sh", "-c", "mount -n -t proc proc /proc && mount -n -r -t sysfs sysfs /sys")
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET,
		UidMappings: mapping, GidMappings: mapping, GidMappingsEnableSetgroups: true, Credential: &syscall.Credential{},
	}
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("a user namespace with its own /proc and /sys: %w: %s", err, bytes.TrimSpace(said))
	}
	return nil
}

// canMap maps a mount that is attached nowhere.
func canMap(dir string, users *os.File) error {
	tree, err := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return err
	}
	defer unix.Close(tree)
	return unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH,
		&unix.MountAttr{Attr_set: unix.MOUNT_ATTR_IDMAP, Userns_fd: uint64(users.Fd())})
}
