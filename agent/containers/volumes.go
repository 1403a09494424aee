package containers

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/quota"
)

// Volumes measures the volumes of an app, or of the owner of volumes that it shares. They are in SERVICE/NAME.
func (c *Engine) Volumes(ctx context.Context, app string) ([]api.VolumeInfo, error) {
	paths, err := filepath.Glob(filepath.Join(c.Dir, "volumes", filepath.Base(filepath.Clean("/"+app)), "*", "*"))
	if err != nil {
		return nil, err
	}
	list := []api.VolumeInfo{}
	for _, path := range paths {
		if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() { // what the node has noted about a volume
			continue
		}
		v := api.VolumeInfo{Service: api.ServiceName(filepath.Base(filepath.Dir(path))), Name: filepath.Base(path),
			Created: createdAt(path), Limit: quota.Limit(path)}
		if v.Size, err = DiskUsage(ctx, path); err != nil {
			v.Size, v.Problem = 0, "not measured: "+err.Error()
		}
		list = append(list, v)
	}
	return list, nil
}

// Usage is what some directories take of their file system. A file with several names counts once for each.
type Usage struct {
	Size   api.Bytes
	Inodes int64
}

// DiskUsage returns the disk space that a directory uses.
func DiskUsage(ctx context.Context, dir string) (api.Bytes, error) {
	u, err := Measure(ctx, dir)
	return u.Size, err
}

// Measure returns the disk space and the inodes that a directory uses. Files that disappear meanwhile are ignored.
func Measure(ctx context.Context, dir string) (u Usage, err error) {
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return ignoreGone(err)
		}
		info, err := e.Info()
		if err != nil {
			return ignoreGone(err)
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			u.Size += api.Bytes(st.Blocks * 512)
		}
		u.Inodes++
		return nil
	})
	return u, err
}

func ignoreGone(err error) error {
	if os.IsNotExist(err) {
		return nil
	}
	return err
}

// createdAt returns when a directory was created; zero if the file system does not record it.
func createdAt(path string) time.Time {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &st) != nil ||
		st.Mask&unix.STATX_BTIME == 0 {
		return time.Time{}
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).UTC()
}
