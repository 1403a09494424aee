package shell

import (
	"os"

	"golang.org/x/sys/unix"
)

func pipeHasData(f *os.File, _ os.FileInfo) bool {
	unread, err := unix.IoctlGetUint32(int(f.Fd()), unix.TIOCINQ)
	return err == nil && unread > 0
}
