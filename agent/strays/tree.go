package strays

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"slipway/internal/filetree"
)

// Apps control the names and links in these trees, and may change a volume at any time. So all access goes through
// os.Root, and nothing follows a link out of a tree.

// transfer puts the files of one tree into another, as hard links if it can. It may be repeated after a crash.
type transfer struct {
	// replace lets a file take the place of one with the same name. Otherwise that one stays.
	replace bool
	// whiteouts keeps the marks of deleted image files. Without it, and with replace, they delete these files.
	whiteouts bool
	// skip leaves out a file; it may be nil. name is relative to the top of the tree.
	skip func(name string, info fs.FileInfo) bool
}

// partName is the name of a file while it is being copied.
const partName = ".slipway-part"

func (t transfer) run(from, to *os.Root) error { return t.dir(from, to, "") }

func (t transfer) dir(from, to *os.Root, at string) error {
	names, err := list(from)
	if err != nil {
		return err
	}
	for _, name := range names {
		info, err := from.Lstat(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
		case info.IsDir():
			err = t.subdir(from, to, path.Join(at, name), info)
		case t.skip != nil && t.skip(path.Join(at, name), info):
		case isWhiteout(info) && t.whiteouts:
			err = putWhiteout(from, to, name)
		case isWhiteout(info) && t.replace:
			err = to.RemoveAll(name)
		case isData(info):
			err = t.file(from, to, info, names)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t transfer) subdir(from, to *os.Root, at string, info fs.FileInfo) error {
	name := info.Name()
	if there, err := to.Lstat(name); err == nil && !there.IsDir() {
		if !t.replace {
			return nil
		}
		if err := to.Remove(name); err != nil {
			return err
		}
	}
	if err := makeDirs(to, name, info); err != nil {
		return err
	}
	return below(from, to, name, func(from, to *os.Root) error { return t.dir(from, to, at) })
}

// file transfers a regular file or a link. siblings are the sorted names in its directory.
func (t transfer) file(from, to *os.Root, info fs.FileInfo, siblings []string) error {
	name := info.Name()
	if there, err := to.Lstat(name); err == nil {
		if !t.replace || os.SameFile(info, there) {
			return nil
		}
		// The journal of the database that is replaced would corrupt the new one.
		for _, stale := range append(filetree.Companions(name), name) {
			if _, own := slices.BinarySearch(siblings, stale); !own || stale == name {
				if err := to.RemoveAll(stale); err != nil {
					return err
				}
			}
		}
	}
	if linkAt(from, to, name) == nil {
		return nil
	}
	if err := errors.Join(to.RemoveAll(partName), copyPart(from, to, info)); err != nil {
		return err
	}
	return to.Rename(partName, name)
}

// copyPart copies a regular file or a link to partName.
func copyPart(from, to *os.Root, info fs.FileInfo) error {
	owner := info.Sys().(*syscall.Stat_t)
	if !info.Mode().IsRegular() {
		target, err := from.Readlink(info.Name())
		if err != nil {
			return err
		}
		return errors.Join(to.Symlink(target, partName), to.Lchown(partName, int(owner.Uid), int(owner.Gid)))
	}
	in, err := from.OpenFile(info.Name(), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := to.OpenFile(partName, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(out, in, info.Size())
	return errors.Join(err, out.Chown(int(owner.Uid), int(owner.Gid)), out.Chmod(info.Mode().Perm()), out.Close(),
		to.Chtimes(partName, info.ModTime(), info.ModTime()))
}

// linkAt gives a file the same name in another directory. It does not follow a link.
func linkAt(from, to *os.Root, name string) error {
	a, err := from.Open(".")
	if err != nil {
		return err
	}
	defer a.Close()
	b, err := to.Open(".")
	if err != nil {
		return err
	}
	defer b.Close()
	return unix.Linkat(int(a.Fd()), name, int(b.Fd()), name, 0)
}

func putWhiteout(from, to *os.Root, name string) error {
	if _, err := to.Lstat(name); err == nil || linkAt(from, to, name) == nil {
		return nil
	}
	dir, err := to.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.Mknodat(int(dir.Fd()), name, unix.S_IFCHR, 0)
}

// isWhiteout reports whether a file is the mark with which overlayfs hides a file of the image.
func isWhiteout(info fs.FileInfo) bool {
	return info.Mode()&fs.ModeCharDevice != 0 && info.Sys().(*syscall.Stat_t).Rdev == 0
}

func isData(info fs.FileInfo) bool { return info.Mode().IsRegular() || info.Mode()&fs.ModeSymlink != 0 }

// makeDirs creates the missing directories of a path, with the owner and the mode of like.
func makeDirs(root *os.Root, dir string, like fs.FileInfo) error {
	owner, at := like.Sys().(*syscall.Stat_t), ""
	for name := range strings.SplitSeq(dir, "/") {
		at = path.Join(at, name)
		err := root.Mkdir(at, 0o700)
		if err == nil {
			err = errors.Join(root.Lchown(at, int(owner.Uid), int(owner.Gid)), root.Chmod(at, like.Mode()&^fs.ModeType))
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// list returns the sorted names in a directory.
func list(dir *os.Root) ([]string, error) {
	f, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	slices.Sort(names)
	return names, err
}

// below calls do with the directories that two others have under a name.
func below(a, b *os.Root, name string, do func(a, b *os.Root) error) error {
	a, err := a.OpenRoot(name)
	if err != nil {
		return err
	}
	defer a.Close()
	b, err = b.OpenRoot(name)
	if err != nil {
		return err
	}
	defer b.Close()
	return do(a, b)
}

// eachFile calls do for each regular file and link in a tree.
func eachFile(dir *os.Root, do func(fs.FileInfo)) error {
	names, err := list(dir)
	for _, name := range names {
		switch info, gone := dir.Lstat(name); {
		case gone != nil:
		case isData(info):
			do(info)
		case info.IsDir():
			err = errors.Join(err, below(dir, dir, name, func(sub, _ *os.Root) error { return eachFile(sub, do) }))
		}
	}
	return err
}

// conflict returns the first path at which two trees have different files; "" if there is none.
func conflict(a, b *os.Root) (found string, err error) {
	names, err := list(a)
	for i := 0; i < len(names) && err == nil && found == ""; i++ {
		name := names[i]
		ours, gone := a.Lstat(name)
		theirs, absent := b.Lstat(name)
		switch {
		case gone != nil || absent != nil || !ours.IsDir() && !isData(ours):
		case ours.IsDir() && theirs.IsDir():
			err = below(a, b, name, func(a, b *os.Root) (err error) {
				if found, err = conflict(a, b); found != "" {
					found = path.Join(name, found)
				}
				return err
			})
		case !sameFile(a, b, ours, theirs):
			found = name
		}
	}
	return found, err
}

// sameFile reports whether two directories have the same file or link under a name. A file that cannot be read differs.
func sameFile(a, b *os.Root, ours, theirs fs.FileInfo) bool {
	name := ours.Name()
	switch {
	case os.SameFile(ours, theirs):
		return true
	case ours.Mode().Type() != theirs.Mode().Type() || ours.Size() != theirs.Size():
		return false
	case !ours.Mode().IsRegular():
		x, errA := a.Readlink(name)
		y, errB := b.Readlink(name)
		return errA == nil && errB == nil && x == y
	}
	x, errA := digest(a, name)
	y, errB := digest(b, name)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

func digest(dir *os.Root, name string) ([]byte, error) {
	f, err := dir.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return sum.Sum(nil), err
}
