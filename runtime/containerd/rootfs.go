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
	"sync"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/oci"
	continuity "github.com/containerd/continuity/fs"
	"github.com/moby/sys/user"
	specs "github.com/opencontainers/runtime-spec/specs-go"

	"slipway/api"
)

// engineDirs are the mount points of runc's own file systems. runc follows symbolic links there, and some versions
// even leave the image: if /dev is a link, runc creates device nodes and links at its target.
var engineDirs = []string{"dev", "proc", "sys"}

// findings remembers what the files of an image have allowed. They never change, and each look at them mounts and
// unmounts all layers.
type findings struct {
	users sync.Map // use → specs.User
}

// use is what a container asks of the files of its image.
type use struct{ workDir, user string }

// inspect checks the files of the image, and sets the user, if there is one. Only a success is remembered.
func (f *findings) inspect(workDir, user string) oci.SpecOpts {
	look := checkRootFS(workDir)
	if user != "" {
		look = oci.Compose(look, withUser(user))
	}
	return func(ctx context.Context, c oci.Client, ct *containers.Container, s *oci.Spec) error {
		if known, ok := f.users.Load(use{workDir, user}); ok {
			s.Process.User = known.(specs.User)
		} else if err := look(ctx, c, ct, s); err != nil {
			return err
		} else {
			f.users.Store(use{workDir, user}, s.Process.User)
		}
		s.Process.User.AdditionalGids = slices.Clone(s.Process.User.AdditionalGids) // devices add theirs
		return nil
	}
}

// checkRootFS checks the image's files for things that are unsafe to pass to runc.
func checkRootFS(workDir string) oci.SpecOpts {
	return func(ctx context.Context, c oci.Client, ct *containers.Container, _ *oci.Spec) error {
		mounts, err := c.SnapshotService(ct.Snapshotter).Mounts(ctx, ct.SnapshotKey)
		if err != nil {
			return fmt.Errorf("file system of container %s: %w", ct.ID, classify(err))
		}
		return mount.WithReadonlyTempMount(ctx, mounts, func(root string) error { return checkFiles(root, workDir) })
	}
}

func checkFiles(root, workDir string) error {
	for _, name := range engineDirs {
		info, err := os.Lstat(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // runc creates it
		}
		if err != nil {
			return fmt.Errorf("/%s of the image: %w", name, err)
		}
		if !info.IsDir() {
			return api.Errorf(api.CodeInvalid, "the image has a %s at /%s, where a directory must be", kindOf(info.Mode()), name)
		}
	}
	// runc before 1.2 reads a numeric group ID as a name first. A group named "1000" with ID 0 would give the root
	// group to users with group 1000.
	disguised := func(g user.Group) bool {
		return g.Name != "" && strings.Trim(g.Name, "0123456789") == "" && g.Name != strconv.Itoa(g.Gid)
	}
	if gid, err := oci.GIDFromPath(root, disguised); err == nil {
		return api.Errorf(api.CodeInvalid, "the image's /etc/group gives the name of another number to group %d", gid)
	}
	dir, err := continuity.RootPath(root, workDir)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "working directory %q of the image: %w", workDir, err)
	}
	proc := filepath.Join(root, "proc")
	if dir == proc || strings.HasPrefix(dir, proc+"/") {
		return api.Errorf(api.CodeInvalid, "working directory %q leads into /proc", workDir)
	}
	return nil
}

func kindOf(m fs.FileMode) string {
	if m&fs.ModeSymlink != 0 {
		return "link"
	}
	return "file"
}
