// Package wrongclock shifts the wall clock of a program that imports it, by the number of seconds in the file
// "clock-offset" beside the program (8 bytes, little endian). The file may change while the program runs.
//
// Namespaces share the kernel's wall clock, and libfaketime has no effect on Go. So this package replaces the runtime's
// pointer to clock_gettime. That needs linux/amd64 and the linker flag -checklinkname=0.
package wrongclock

import (
	"os"
	"path/filepath"
	"syscall"
)

// The assembly code uses these.
var (
	offset   *byte
	original uintptr
)

func install()

func init() {
	program, err := os.Executable()
	if err != nil {
		return
	}
	file, err := os.Open(filepath.Join(filepath.Dir(program), "clock-offset"))
	if err != nil {
		return // this is a copy of the program, such as in a container
	}
	defer file.Close()
	shared, err := syscall.Mmap(int(file.Fd()), 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	offset = &shared[0]
	install()
}
