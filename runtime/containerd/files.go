package containerd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/runtime"
)

// The files of a container are in a tmpfs, which is mounted on the node only until the container has started. From
// then on only the container holds it. It disappears with the last process there, even if the agent has stopped, and
// nothing is ever written to a disk.

// tmpfsDir returns the mount point of that tmpfs.
func (e *Engine) tmpfsDir(id api.ProcessID) string { return filepath.Join(e.dirOf(id), "memory") }

// withFiles writes the files and mounts them.
func (e *Engine) withFiles(s *runtime.Spec) oci.SpecOpts {
	return func(ctx context.Context, c oci.Client, ct *containers.Container, o *oci.Spec) error {
		dir := e.tmpfsDir(s.ID)
		if err := errors.Join(e.unmountFiles(s.ID), os.MkdirAll(dir, 0o700)); err != nil {
			return fmt.Errorf("files of container %s: %w", s.ID, err)
		}
		if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0700"); err != nil {
			return fmt.Errorf("files of container %s: mount memory at %s: %w", s.ID, dir, err)
		}
		var list []specs.Mount
		for i, f := range s.Files {
			source := filepath.Join(dir, strconv.Itoa(i))
			if err := errors.Join(writeFile(source, f, &o.Process.User), shiftOwner(source, s.Users)); err != nil {
				return fmt.Errorf("file %s of container %s: %w", f.Path, s.ID, err)
			}
			options := []string{"rbind", "rprivate", "nosuid", "nodev"}
			if !f.Writable {
				options = append(options, "ro")
			}
			if !f.Executable {
				options = append(options, "noexec")
			}
			list = append(list, specs.Mount{Type: "bind", Source: source, Destination: f.Path, Options: options})
		}
		return oci.WithMounts(list)(ctx, c, ct, o)
	}
}

func writeFile(path string, f runtime.File, user *specs.User) error {
	if err := os.WriteFile(path, []byte(f.Text), 0o400); err != nil {
		return err
	}
	if f.Private {
		return os.Chown(path, int(user.UID), int(user.GID))
	}
	mode := os.FileMode(0o444)
	if f.Executable {
		mode |= 0o111
	}
	if f.Writable {
		return errors.Join(os.Chmod(path, mode|0o200), os.Chown(path, int(user.UID), int(user.GID)))
	}
	return os.Chmod(path, mode)
}

// withOwners gives the mounts that ask for it to the user of the process.
func withOwners(s *runtime.Spec) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, o *oci.Spec) error {
		for _, m := range s.Mounts {
			if !m.Own {
				continue
			}
			ids := s.Users
			if mapsMount(s, m) {
				ids = 0
			}
			if err := filepath.WalkDir(m.Source, func(path string, _ fs.DirEntry, err error) error {
				return errors.Join(err, os.Lchown(path, ids.Outside(o.Process.User.UID), ids.Outside(o.Process.User.GID)))
			}); err != nil {
				return fmt.Errorf("owner of %s: %w", m.Target, err)
			}
		}
		return nil
	}
}

// unmountFiles unmounts the files of a container on the node. The container keeps them.
func (e *Engine) unmountFiles(id api.ProcessID) error {
	for {
		err := unix.Unmount(e.tmpfsDir(id), unix.MNT_DETACH)
		switch {
		case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOENT): // nothing is mounted there
			return nil
		case err != nil:
			return fmt.Errorf("unmount %s: %w", e.tmpfsDir(id), err)
		}
	}
}
