package containers

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"slipway/api"
	"slipway/internal/durable"
)

// The suffixes of files beside the volume of a database.
const (
	// unreadySuffix exists from the first start, on an empty volume, until the database accepts connections.
	unreadySuffix = "@unready"
	// unusedSuffix exists if the database had written nothing to the volume by then, so that it may be empty.
	unusedSuffix = "@unused"
)

// expect compares the volumes of a process with what the servers know about them, before anything is created. A volume
// that has had data must be there: a disk that is not mounted must not become an empty database. The volume of
// an app may be empty.
func (c *Engine) expect(a *api.Assignment) error {
	if err := c.expectNewest(a); err != nil || a.VolumeState == nil {
		return err
	}
	for _, v := range a.Spec.Volumes {
		if !v.Kept() {
			continue
		}
		dir := c.pathOf(a, v)
		empty, err := isEmpty(dir)
		absent := errors.Is(err, fs.ErrNotExist)
		// The assignment of a process that restarts may be older than its data.
		switch used := c.restarts(a.Process) || slices.Contains(a.VolumeState.Used, filepath.Base(dir)); {
		case err != nil && !absent:
		case used && (absent || empty && a.Spec.Resource != "" && !exists(dir+unusedSuffix)):
			return api.Errorf(api.CodeNotFound, "volume %s %s, in %s%s; see: slipway volumes -a %s", v.Name, api.VolumeMissing,
				dir, alsoThere(c.otherGenerations(a, v)), a.App).Because(api.ReasonVolumeMissing)
		case !used && a.Spec.Database() != "":
			err = beginDatabase(dir, absent || empty)
		default:
			err = nil
		}
		if err == nil && !absent && !empty {
			err = unmark(dir + unusedSuffix)
		}
		if err != nil {
			return api.Errorf(api.CodeInternal, "volume %q of service %s: %w", v.Name, a.Service, err)
		}
	}
	return nil
}

// beginDatabase prepares the volume of a database that the servers have never seen ready. The images of databases
// cannot continue a first start that was interrupted, so what it has left is removed. The word of the servers is not
// enough for that, because they may have been restored to an earlier state: this node must know it too.
func beginDatabase(dir string, empty bool) error {
	mark := dir + unreadySuffix
	if empty {
		if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
			return err
		}
		return durable.WriteFile(mark, nil)
	}
	if !exists(mark) {
		return nil
	}
	return os.RemoveAll(dir)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// unmark removes a file beside a volume, if it is there.
func unmark(path string) error {
	if err := os.Remove(path); err != nil {
		return ignoreGone(err)
	}
	return durable.SyncDir(filepath.Dir(path))
}

// Ready records that the database of a process accepts connections, so that its volume is never emptied again. It must
// return before the servers learn of it. The process of a restore has no health check, and is ready before it has
// written anything.
func (c *Engine) Ready(a *api.Assignment) error {
	if a.Spec.Resource == "" || a.Run != nil {
		return nil
	}
	for _, v := range a.Spec.Volumes {
		dir := c.pathOf(a, v)
		var err error
		if empty, _ := isEmpty(dir); !empty || a.Kind != api.KindService { // it is not empty if that cannot be told
			err = errors.Join(unmark(dir+unreadySuffix), unmark(dir+unusedSuffix))
		} else if err = os.Rename(dir+unreadySuffix, dir+unusedSuffix); err == nil {
			err = durable.SyncDir(filepath.Dir(dir))
		}
		if ignoreGone(err) != nil {
			return fmt.Errorf("volume %q of service %s: %w", v.Name, a.Service, err)
		}
	}
	return nil
}

// Uses reports whether a process gets a directory as a volume.
func (c *Engine) Uses(a *api.Assignment, dir string) bool {
	return (a.Run == nil || a.Spec.LendsVolumes()) &&
		slices.ContainsFunc(a.Spec.Volumes, func(v api.Volume) bool { return v.Kept() && c.pathOf(a, v) == dir })
}

// VolumePath returns the directory that a process gets as a volume.
func (c *Engine) VolumePath(a *api.Assignment, v api.Volume) string { return c.pathOf(a, v) }

// pathOf returns the directory of a volume.
func (c *Engine) pathOf(a *api.Assignment, v api.Volume) string {
	return filepath.Join(c.volumeDir(a), filepath.Base(filepath.Clean("/"+v.Directory(cmp.Or(a.Slot, api.LentSlot)))))
}

// isEmpty reports whether a directory has no entries, apart from that of a new file system.
func isEmpty(dir string) (bool, error) {
	f, err := os.Open(dir)
	if err != nil {
		return false, err
	}
	defer f.Close()
	names, err := f.Readdirnames(2)
	if errors.Is(err, io.EOF) {
		return true, nil
	}
	return slices.Equal(names, []string{"lost+found"}), err
}
