package upload

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// childMemory limits the child: a few lines of YAML can stand for gigabytes.
const childMemory = 512 * api.MiB

// confine lets this process read nothing but a directory, and returns the path that this has then. Landlock needs no
// privileges, and chroot no new kernel.
func confine(dir string) (string, error) {
	limit := uint64(childMemory)
	if err := unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit, Max: limit}); err != nil {
		return "", err
	}
	locked := landlock(dir)
	if locked == nil {
		return dir, nil
	}
	if err := unix.Chroot(filepath.Dir(dir)); err != nil {
		return "", fmt.Errorf("by Landlock: %w; by chroot: %w", locked, err)
	}
	return "/" + filepath.Base(dir), os.Chdir("/")
}

func landlock(dir string) error {
	const firstVersion = unix.LANDLOCK_ACCESS_FS_MAKE_SYM<<1 - 1 // all that Linux 5.13 can forbid
	handled := unix.LandlockRulesetAttr{Handled_access_fs: firstVersion}
	rules, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&handled)),
		unsafe.Sizeof(handled), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(rules))
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	rule := unix.LandlockPathBeneathAttr{Parent_fd: int32(fd),
		Allowed_access: unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_READ_DIR}
	_, _, errno = unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, rules, unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
	if errno == 0 {
		_, _, errno = syscall.AllThreadsSyscall6(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0, 0)
	}
	if errno == 0 {
		_, _, errno = syscall.AllThreadsSyscall(unix.SYS_LANDLOCK_RESTRICT_SELF, rules, 0, 0)
	}
	if errno != 0 {
		return errno
	}
	return nil
}
