// Package quota limits the size of directories with the project quotas of XFS and ext4. It needs Linux 5.14, and a file
// system that is mounted with the option prjquota.
package quota

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// The numbers and structures of linux/fs.h, linux/quota.h and linux/dqblk_xfs.h.
const (
	getAttributes, setAttributes = 0x801c581f, 0x401c5820
	inherit                      = 0x200 // FS_XFLAG_PROJINHERIT
	projects                     = 2     // PRJQUOTA
	getState, getQuota, setQuota = 'X'<<8 + 5, 0x800007, 0x800008
	projectsEnforced             = 1 << 5 // FS_QUOTA_PDQ_ENFD
	blockLimits, blockSize       = 1, 1024
)

type attributes struct {
	flags, extentSize, extents, project, cowSize uint32
	_                                            [8]byte
}

type state struct {
	version int8
	flags   uint16
	_       [19]uint32
}

type record struct {
	hard, soft, space, inodesHard, inodesSoft, inodes, blockTime, inodeTime uint64
	valid                                                                   uint32
}

// ours is set in the number of each project that this package makes. Operators count theirs from 1.
const ours = 1 << 30

func control(dir *os.File, command uintptr, project uint32, data unsafe.Pointer) error {
	_, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD,
		dir.Fd(), command<<8|projects, uintptr(project), uintptr(data), 0, 0)
	if errno != 0 {
		return errno
	}
	return nil
}

func ioctl(f *os.File, request uintptr, a *attributes) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(unsafe.Pointer(a))); errno != 0 {
		return errno
	}
	return nil
}

// recordOf returns the limits and the use of a project; zero for one that the file system does not know.
func recordOf(dir *os.File, project uint32) (r record, err error) {
	if err = control(dir, getQuota, project, unsafe.Pointer(&r)); errors.Is(err, unix.ENOENT) {
		return record{}, nil
	}
	return r, err
}

// Enforced reports whether the file system of a directory enforces project quotas.
func Enforced(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	var s state
	return control(f, getState, 0, unsafe.Pointer(&s)) == nil && s.flags&projectsEnforced != 0
}

// Limit returns the limit that Set has given a directory; 0 if none is enforced.
func Limit(dir string) api.Bytes {
	f, err := os.Open(dir)
	if err != nil {
		return 0
	}
	defer f.Close()
	var a attributes
	if ioctl(f, getAttributes, &a) != nil || a.project&ours == 0 || !Enforced(dir) {
		return 0
	}
	r, err := recordOf(f, a.project)
	if err != nil {
		return 0
	}
	return api.Bytes(r.hard * blockSize)
}

// Set limits the size of all that is in a directory, in whole KiB; 0 removes the limit. The first limit visits each
// file. If that is interrupted, the directory has no limit.
func Set(dir string, limit api.Bytes) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	f, err := root.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	project, err := projectFor(f)
	if err == nil && limit > 0 && Limit(dir) == 0 {
		err = label(root, project)
	}
	if err == nil {
		err = control(f, setQuota, project, unsafe.Pointer(&record{hard: uint64(limit / blockSize), valid: blockLimits}))
	}
	if err != nil {
		return fmt.Errorf("project quota of %s: %w", dir, err)
	}
	return nil
}

// Join puts an empty directory into the project of another, if that has one. What is created in it then counts towards
// the limit of the other, and can be renamed into it.
func Join(dir, other string) error {
	f, err := os.Open(other)
	if err != nil {
		return err
	}
	defer f.Close()
	var a attributes
	if ioctl(f, getAttributes, &a) != nil || a.project == 0 { // not every file system has projects
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := label(root, a.project); err != nil {
		return fmt.Errorf("project quota of %s: %w", dir, err)
	}
	return nil
}

// projectFor returns the project of a directory, or one without files and without a limit.
func projectFor(dir *os.File) (uint32, error) {
	var a attributes
	if err := ioctl(dir, getAttributes, &a); err != nil || a.project&ours != 0 {
		return a.project, err
	}
	if a.project != 0 {
		return 0, fmt.Errorf("it belongs to project %d, whose limit stays", a.project)
	}
	h := fnv.New32a()
	h.Write([]byte(dir.Name())) // never fails
	for n := h.Sum32(); ; n++ {
		project := n%ours | ours
		r, err := recordOf(dir, project)
		if err != nil {
			return 0, err
		}
		if r.inodes == 0 { // a deleted directory may have left a limit
			return project, control(dir, setQuota, project, unsafe.Pointer(&record{valid: blockLimits}))
		}
	}
}

// label puts all files and directories into a project. New ones get it from their directory.
func label(root *os.Root, project uint32) error {
	var walk func(path string, isDir bool) error
	walk = func(path string, isDir bool) error {
		f, err := root.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		defer f.Close()
		var a attributes
		if err := ioctl(f, getAttributes, &a); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		a.project = project
		if isDir {
			a.flags |= inherit
		}
		if err := ioctl(f, setAttributes, &a); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if !isDir {
			return nil
		}
		entries, err := f.ReadDir(-1)
		for _, e := range entries {
			if err == nil && (e.IsDir() || e.Type().IsRegular()) {
				err = walk(path+"/"+e.Name(), e.IsDir())
			}
		}
		return err
	}
	return walk(".", true)
}
