package containers

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/runtime"
)

// subdirectory returns the mount of a directory in a shared volume. Other processes can replace that with a link at any
// time, so the runtime must not follow its path. It is opened within the volume, and mounted as the directory of an NFS
// server is, until the container has it.
func (c *Engine) subdirectory(a *api.Assignment, v api.Volume, volume string) (runtime.Mount, error) {
	at := filepath.Join(c.shares(a.Process), fmt.Sprintf("%x", sha256.Sum256([]byte(v.Path))))
	dir, err := openSubdirectory(volume, v.Sub, forAnyUser(a, v))
	if err != nil {
		return runtime.Mount{}, api.Errorf(api.CodeInvalid,
			"service %s: %q must be a directory in volume %s, and no link that leaves it: %w", a.Service, v.Sub, v.Name, err)
	}
	defer dir.Close()
	if err = makeMountPoint(at, dir); err == nil {
		err = unix.Mount(fmt.Sprintf("/proc/self/fd/%d", dir.Fd()), at, "", unix.MS_BIND, "")
	}
	if err != nil {
		return runtime.Mount{}, api.Errorf(api.CodeInternal, "volume %q of service %s: %w", v.Name, a.Service, err)
	}
	return runtime.Mount{Source: at, Target: v.Path, ReadOnly: v.ReadOnly, Shared: volume, Sub: v.Sub}, nil
}

// makeMountPoint creates a directory or a file, whichever source is.
func makeMountPoint(at string, source *os.File) error {
	info, err := source.Stat()
	switch {
	case err != nil || exists(at):
		return err
	case info.IsDir():
		return os.MkdirAll(at, 0o700)
	case !info.Mode().IsRegular():
		return errors.New("it is neither a directory nor a file")
	}
	return errors.Join(os.MkdirAll(filepath.Dir(at), 0o700), os.WriteFile(at, nil, 0o600))
}

// openSubdirectory opens a directory or a file in a volume. New directories get the owner of the volume, and are
// writable for every user if the volume is. anyUser opens an empty volume to all users first.
func openSubdirectory(volume, sub string, anyUser bool) (*os.File, error) {
	if err := os.Mkdir(volume, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if anyUser {
		if err := openToAll(volume, ""); err != nil {
			return nil, err
		}
	}
	root, err := os.OpenRoot(volume)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return nil, err
	}
	owner, dir := info.Sys().(*syscall.Stat_t), ""
	for name := range strings.SplitSeq(sub, "/") {
		dir = path.Join(dir, name)
		if err = root.Mkdir(dir, 0o755); err == nil {
			err = root.Lchown(dir, int(owner.Uid), int(owner.Gid))
		}
		if err == nil && info.Mode().Perm() == 0o777 {
			err = root.Chmod(dir, 0o777)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	if info, err := root.Lstat(sub); err == nil && info.Mode().IsRegular() {
		return root.OpenFile(sub, os.O_RDONLY|unix.O_NONBLOCK, 0)
	}
	return root.OpenFile(sub, os.O_RDONLY|unix.O_DIRECTORY, 0)
}

// forAnyUser reports whether every user may write to a volume that starts empty. The first process to mount a shared
// volume may run as root, while another service does not. A root service's own volume stays closed, because programs
// such as sshd refuse a world-writable directory. Compose services get Docker's behavior, and resources their image's.
func forAnyUser(a *api.Assignment, v api.Volume) bool {
	return v.AnyUser || v.Shared && v.Kept() && !v.ReadOnly && a.Spec.Docker == "" && a.Spec.Resource == ""
}

// openVolumes does what forAnyUser says, after the runtime has created the volumes. A failure does not keep the process
// from starting, because it may not need that.
func (c *Engine) openVolumes(a *api.Assignment) {
	for _, v := range a.Spec.Volumes {
		if !forAnyUser(a, v) {
			continue
		}
		if err := ignoreGone(openToAll(c.pathOf(a, v), v.Sub)); err != nil && c.Log != nil {
			c.Log.Warn("only root can write to a volume", "process", a.Process, "volume", v.Name, "err", err)
		}
	}
}

// openToAll lets every user write to a directory in a volume, if it is empty and still as the node has created it.
func openToAll(volume, sub string) error {
	root, err := os.OpenRoot(volume)
	if err != nil {
		return err
	}
	defer root.Close()
	dir, err := root.OpenFile(cmp.Or(sub, "."), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil || info.Mode().Perm() != 0o755 || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return err
	}
	if _, err := dir.Readdirnames(1); !errors.Is(err, io.EOF) {
		return err
	}
	return dir.Chmod(0o777)
}
