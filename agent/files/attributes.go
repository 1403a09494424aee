package files

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/internal/filetree"
)

// byDescriptor returns a path that leads to exactly the file of a descriptor, for the calls that take only paths.
func byDescriptor(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

// inside returns a path to a name in a directory. Only calls that do not follow its last link may get it.
func inside(dir int, name string) string { return byDescriptor(dir) + "/" + name }

// openDir opens a directory in another one, unless its name is a link.
func openDir(dir int, name string) (int, error) {
	return unix.Openat(dir, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
}

// openRoot opens a directory whose path no app controls.
func openRoot(path string) (int, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("open %s: %w", path, err)
	}
	return fd, nil
}

// labelName is the attribute that SELinux gives each file. It belongs to the node.
const labelName = "security.selinux"

// sized calls a function that tells the length of its answer if it gets no buffer.
func sized(call func([]byte) (int, error)) (string, error) {
	for {
		n, err := call(nil)
		if n == 0 || err != nil {
			return "", err
		}
		b := make([]byte, n)
		if n, err = call(b); !errors.Is(err, unix.ERANGE) { // else it has grown meanwhile
			return string(b[:max(0, n)]), err
		}
	}
}

// xattrNames returns the names of the extended attributes of a file, sorted.
func xattrNames(path string) ([]string, error) {
	list, err := sized(func(b []byte) (int, error) { return unix.Llistxattr(path, b) })
	if errors.Is(err, unix.ENOTSUP) || err == nil && list == "" {
		return nil, nil
	}
	names := slices.DeleteFunc(strings.Split(list, "\x00"), func(n string) bool { return n == "" || n == labelName })
	slices.Sort(names)
	return names, err
}

// readXattrs returns the extended attributes of a name in a directory.
func readXattrs(dir int, name string) (all []filetree.Xattr, err error) {
	path := inside(dir, name)
	names, err := xattrNames(path)
	for _, key := range names {
		value, err := sized(func(b []byte) (int, error) { return unix.Lgetxattr(path, key, b) })
		if err == nil {
			all = append(all, filetree.Xattr{Name: key, Value: value})
		} else if !errors.Is(err, unix.ENODATA) {
			return nil, err
		}
	}
	return all, err
}

// writeXattrs gives a file exactly some extended attributes. It may have inherited others from its directory.
func writeXattrs(path string, all []filetree.Xattr) error {
	names, err := xattrNames(path)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := unix.Lremovexattr(path, name); err != nil {
			return fmt.Errorf("remove the attribute %q: %w", name, err)
		}
	}
	for _, x := range all {
		if err := unix.Lsetxattr(path, x.Name, []byte(x.Value), 0); err != nil {
			return fmt.Errorf("set the attribute %q: %w", x.Name, err)
		}
	}
	return nil
}

// setAttributes gives a name in a directory the owner, extended attributes, mode and time of an entry. A new owner
// takes away capabilities and the set-user-ID bit, so it comes first. No process may have the directory.
func setAttributes(dir int, name string, e *filetree.Entry) error {
	if err := unix.Fchownat(dir, name, int(e.UID), int(e.GID), unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	if err := writeXattrs(inside(dir, name), e.Xattrs); err != nil {
		return err
	}
	if !e.Is(filetree.Symlink) {
		if err := unix.Fchmodat(dir, name, e.Mode&^filetree.TypeMask, 0); err != nil {
			return err
		}
	}
	at := unix.Timespec{Sec: e.Seconds, Nsec: e.Nanos}
	return unix.UtimesNanoAt(dir, name, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}
