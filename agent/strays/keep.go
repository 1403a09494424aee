package strays

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	continuity "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/filetree"
	"slipway/internal/userns"
)

// keptMax limits what a node keeps of one app within a day. No quota counts it.
const keptMax = 10 * api.GiB

// Store is the directory in which a node keeps strays, below APP/PROCESS and their own paths.
type Store string

// Keep keeps the strays of a process that has ended, and notes in each if it cannot. It may be repeated.
func (s Store) Keep(app api.AppName, id api.ProcessID, l Layer, all []api.Stray) {
	dir := filepath.Join(string(s), string(app), string(id))
	failed := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700))
	room := keptMax - s.reportedSize(app)
	for i, one := range all {
		err := failed
		if room -= one.Size; err == nil && room < 0 {
			room, err = room+one.Size, fmt.Errorf("a node keeps at most %s of an app", keptMax)
		}
		if err == nil {
			err = errors.Join(link(filepath.Join(l.Written, one.Path), filepath.Join(dir, one.Path)), unshift(dir, l.Written),
				syncDisk(dir))
		}
		if err != nil {
			all[i].Lost = fmt.Sprintf("%.200s", err)
		}
	}
}

// unshift gives what was kept of a container with a user namespace the owners that it had in there, as in a volume.
func unshift(dir, written string) error {
	root, err := os.Stat(written)
	if err != nil || userns.OfRoot(root) == 0 {
		return err
	}
	ids := userns.OfRoot(root)
	return filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		owner := info.Sys().(*syscall.Stat_t)
		return os.Lchown(name, ids.Inside(owner.Uid), ids.Inside(owner.Gid))
	})
}

// Place gives a stray another name. of is APP/PROCESS.
func (s Store) Place(of, stray, to string) error {
	found := false
	for _, dir := range []string{of, of + restSuffix, of + leftName(stray)} {
		from := filepath.Join(string(s), dir, filepath.Clean("/"+stray))
		if _, err := os.Lstat(from); err != nil {
			continue
		}
		found = true
		if err := link(from, to); err != nil {
			return err
		}
	}
	if !found {
		return api.Errorf(api.CodeNotFound, "its node does not have %.200q any more, or the process never wrote it", stray)
	}
	return nil
}

// Collect removes the strays whose week is over.
func (s Store) Collect(now time.Time) error { return s.dropOlder(now, api.StraysKept) }

// MakeRoom is for a disk that is nearly full. It removes all files that were not reported, and the strays whose first
// day is over.
func (s Store) MakeRoom(now time.Time) error {
	return errors.Join(s.DropRests(), s.dropOlder(now, api.StraysKeptMin))
}

func (s Store) dropOlder(now time.Time, age time.Duration) error {
	dirs, err := filepath.Glob(filepath.Join(string(s), "*", "*"))
	for _, dir := range dirs {
		if info, gone := os.Stat(dir); gone == nil && now.Sub(info.ModTime()) > age+time.Hour {
			err = errors.Join(err, os.RemoveAll(dir))
			_ = os.Remove(filepath.Dir(dir)) // fails while the app has others
		}
	}
	return err
}

// syncDisk waits until the file system of a directory has written everything.
func syncDisk(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(f.Fd())), f.Close())
}

func sizeOf(dir string) (size api.Bytes) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error { // what cannot be read does not count
		if err == nil && d.Type().IsRegular() {
			if info, err := d.Info(); err == nil {
				size += api.Bytes(info.Size())
			}
		}
		return nil
	})
	return size
}

// link gives a database with its companions, or the regular files below a directory, a second name. No process may be
// able to change them meanwhile. Directories above the new name get the owner of the one above the old.
func link(from, to string) error {
	if err := makeLike(filepath.Dir(to), filepath.Dir(from)); err != nil {
		return err
	}
	for i, companion := range filetree.Companions(from) {
		if info, err := os.Lstat(companion); err == nil && info.Mode().IsRegular() {
			if err := linkFile(companion, filetree.Companions(to)[i]); err != nil {
				return err
			}
		}
	}
	return filepath.WalkDir(from, func(name string, d fs.DirEntry, err error) error {
		switch target := to + name[len(from):]; {
		case err != nil:
			return err
		case d.IsDir():
			return makeLike(target, name)
		case d.Type().IsRegular():
			return linkFile(name, target)
		}
		return nil
	})
}

// makeLike creates a directory, and those above it, with the owner and the mode of another one.
func makeLike(dir, like string) error {
	if _, err := os.Lstat(dir); err == nil {
		return nil
	}
	if err := makeLike(filepath.Dir(dir), like); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return copyOwner(like, dir)
}

// linkFile copies a file if it is on another file system.
func linkFile(from, to string) error {
	err := os.Link(from, to)
	if err == nil || errors.Is(err, fs.ErrExist) { // a database in a directory of uploads comes twice
		return nil
	}
	if err := continuity.CopyFile(to, from); err != nil {
		return err
	}
	return copyOwner(from, to)
}

func copyOwner(from, to string) error {
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return errors.Join(os.Lchown(to, int(owner.Uid), int(owner.Gid)), os.Chmod(to, info.Mode().Perm()))
}
