package containerd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/oci"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/userns"
	"slipway/runtime"
)

// The engine makes the mapped mounts of a container with a user namespace itself, so containerd 1.6 and runc 1.1 are
// enough. They stand on a tmpfs, with the namespace, until the container has them. One unmount takes all of them away.
// They lead to volumes, so nothing may ever delete files below that directory.

// stageDir returns the mount point of that tmpfs.
func (e *Engine) stageDir(id api.ProcessID) string {
	return filepath.Join(e.cfg.Dir, "mapped", string(id))
}

// staged returns the name of something on it.
func (e *Engine) staged(id api.ProcessID, name string) string {
	return filepath.Join(e.stageDir(id), name)
}

// mapsMount reports whether a mount needs a mapping. Older kernels have none for memory, where only one process ever
// has files, so these get the IDs of the node.
func mapsMount(s *runtime.Spec, m runtime.Mount) bool {
	if s.Users == 0 || m.Source == "" {
		return false
	}
	var disk unix.Statfs_t
	err := unix.Statfs(m.Source, &disk)
	if err != nil && m.Fill { // the answer must be the same before and after a new volume is created
		err = unix.Statfs(filepath.Dir(m.Source), &disk)
	}
	return err != nil || disk.Type != unix.TMPFS_MAGIC
}

// sourceOf returns what runc mounts for the mount with a number.
func (e *Engine) sourceOf(s *runtime.Spec, i int) string {
	if mapsMount(s, s.Mounts[i]) {
		return e.staged(s.ID, strconv.Itoa(i))
	}
	return s.Mounts[i].Source
}

// withUsers joins the user namespace. It must come after the user is set.
func (e *Engine) withUsers(s *runtime.Spec) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, o *oci.Spec) error {
		if s.Users == 0 {
			return nil
		}
		if u := o.Process.User; slices.Max(append([]uint32{u.UID, u.GID}, u.AdditionalGids...)) >= userns.Size {
			return api.Errorf(api.CodeInvalid, "user %d:%d has an ID above %d, the last of a user namespace; "+
				"choose another user, or write disableHostUsers: false", u.UID, u.GID, userns.Size-1)
		}
		ids := []specs.LinuxIDMapping{{HostID: uint32(s.Users), Size: userns.Size}}
		o.Linux.UIDMappings, o.Linux.GIDMappings = ids, ids
		o.Linux.Namespaces = append(o.Linux.Namespaces,
			specs.LinuxNamespace{Type: specs.UserNamespace, Path: e.staged(s.ID, "users")})
		if o.Linux.Sysctl[pingGroups] == allGroups {
			o.Linux.Sysctl[pingGroups] = fmt.Sprint("0 ", userns.Size-1)
		}
		return nil
	}
}

// stage makes the mounts for a container with a user namespace, and returns those of its root.
func (e *Engine) stage(s *runtime.Spec, root []mount.Mount) ([]mount.Mount, error) {
	dir := e.stageDir(s.ID)
	if err := errors.Join(e.unstage(s.ID), os.MkdirAll(dir, 0o700)); err != nil {
		return nil, err
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0700"); err != nil {
		return nil, fmt.Errorf("mount memory at %s: %w", dir, err)
	}
	users, err := openUsers(s)
	if err != nil {
		return nil, fmt.Errorf("open its user namespace: %w", err)
	}
	defer users.Close()
	if err := bindFile(users, e.staged(s.ID, "users")); err != nil {
		return nil, fmt.Errorf("keep its user namespace: %w", err)
	}
	for i, m := range s.Mounts {
		if mapsMount(s, m) {
			err = mapMount(m.Source, e.sourceOf(s, i), users)
		} else if m.Source != "" {
			err = shiftOwner(m.Source, s.Users)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, api.Errorf(api.CodeInvalid, "mount at %s: %w", m.Target, err)
		}
		if err != nil {
			return nil, fmt.Errorf("map the owners of %s: %w", m.Target, err)
		}
	}
	return mapRoot(root[0], e.staged(s.ID, "layers"), users, s.Users)
}

// unstage removes the mounts from the node. The container keeps its own.
func (e *Engine) unstage(id api.ProcessID) error {
	err := mount.UnmountAll(e.stageDir(id), unix.MNT_DETACH)
	if err == nil {
		err = os.Remove(e.stageDir(id))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// openUsers returns the user namespace that owns the network of a container, or a new one if it has no network.
func openUsers(s *runtime.Spec) (*os.File, error) {
	open := func() (*os.File, error) { return os.Open(s.Network.NetNS) }
	if s.Network.NetNS == "" {
		open = s.Users.NewNetwork
	}
	network, err := open()
	if err != nil {
		return nil, err
	}
	defer network.Close()
	fd, err := unix.IoctlRetInt(int(network.Fd()), unix.NS_GET_USERNS)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "users"), nil
}

func bindFile(f *os.File, at string) error {
	if err := os.WriteFile(at, nil, 0o600); err != nil {
		return err
	}
	return unix.Mount(fmt.Sprint("/proc/self/fd/", f.Fd()), at, "", unix.MS_BIND, "")
}

// mapMount mounts a directory or a file at a new name, with the IDs of a user namespace. runc could not lift noexec in
// there.
func mapMount(source, at string, users *os.File) error {
	info, err := os.Stat(source)
	if err == nil && info.IsDir() {
		err = os.Mkdir(at, 0o700)
	} else if err == nil {
		err = os.WriteFile(at, nil, 0o600)
	}
	if err != nil {
		return err
	}
	return mount.IDMapMountWithAttrs(source, at, int(users.Fd()), 0, unix.MOUNT_ATTR_NOEXEC)
}

// mapRoot returns the mounts of a root whose layers are mapped at a directory. They are all in snapshots/NUMBER/fs, so
// one mount is enough. The container's own layer is not mapped: overlayfs writes to it as root of the node.
func mapRoot(root mount.Mount, at string, users *os.File, ids userns.Range) ([]mount.Mount, error) {
	own := root.Source // of an image without layers
	root.Options = slices.Clone(root.Options)
	for i, option := range root.Options {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "upperdir":
			own = value
		case "lowerdir":
			top, _, _ := strings.Cut(value, ":")
			snapshots := filepath.Dir(filepath.Dir(top))
			if err := mapMount(snapshots, at, users); err != nil {
				return nil, fmt.Errorf("map the owners of its image: %w", err)
			}
			root.Options[i] = "lowerdir=" + strings.ReplaceAll(value, snapshots+"/", at+"/")
		}
	}
	return []mount.Mount{root}, shiftLayer(own, ids)
}

// shiftLayer applies shiftOwner to a container's own layer, and to what replaceLink and Spec.Preload have added.
func shiftLayer(layer string, ids userns.Range) error {
	return filepath.WalkDir(layer, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return shiftOwner(path, ids)
	})
}

// shiftOwner gives a file the IDs on the node for those that it has.
func shiftOwner(path string, ids userns.Range) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return os.Lchown(path, ids.Outside(owner.Uid%userns.Size), ids.Outside(owner.Gid%userns.Size))
}

// giveOutput gives the pipes of a new process to its user, who could not open /dev/stdout otherwise. runc does that
// only with pipes that already belong to the namespace, and those to the log writer do not.
func giveOutput(pid uint32, user specs.User, ids userns.Range) error {
	for _, fd := range []int{1, 2} {
		path := fmt.Sprintf("/proc/%d/fd/%d", pid, fd)
		if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
			continue
		}
		if err := os.Chown(path, ids.Outside(user.UID), ids.Outside(user.GID)); err != nil {
			return fmt.Errorf("owner of its output: %w", err)
		}
	}
	return nil
}
