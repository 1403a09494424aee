package memory

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// onFault is MLOCK_ONFAULT of mlock2(2).
const onFault = 1

// LockCode keeps the pages of this program's binary in memory once they have been used. Otherwise the kernel drops them
// just when the Guard needs them. The server and the router run the same binary, and share many of these pages.
func LockCode() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	mappings, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(mappings)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err != nil || !strings.HasSuffix(line, " "+program+"\n") {
			continue
		}
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK2, from, to-from, onFault); errno != 0 {
			return fmt.Errorf("lock %s in memory: %w", program, errno)
		}
	}
	return nil
}
