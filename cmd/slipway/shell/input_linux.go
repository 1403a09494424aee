package shell

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

func pipeHasData(f *os.File, _ os.FileInfo) bool {
	unread, err := unix.IoctlGetUint32(int(f.Fd()), unix.TIOCINQ)
	return err == nil && unread > 0
}

// differsFromParent reports whether a file is known not to be the standard input of the parent process.
func differsFromParent(input os.FileInfo) bool {
	parents, err := os.Stat(fmt.Sprintf("/proc/%d/fd/0", os.Getppid()))
	return err == nil && !os.SameFile(input, parents)
}

// awaitPipe waits until a pipe has data or is closed, but no longer than limit.
func awaitPipe(f *os.File, limit time.Duration) {
	for end := time.Now().Add(limit); time.Now().Before(end); {
		fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
		if _, err := unix.Poll(fds, max(int(time.Until(end).Milliseconds()), 0)); err != unix.EINTR {
			return
		}
	}
}
