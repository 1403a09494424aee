// Package statfs measures file systems for package space, which does no I/O.
package statfs

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/space"
)

// Measure returns the size and the free space of the file system that holds a directory.
func Measure(dir string) (space.Disk, error) {
	var fs unix.Statfs_t
	var file unix.Stat_t
	err := unix.Statfs(dir, &fs)
	if err == nil {
		err = unix.Stat(dir, &file)
	}
	if err != nil {
		return space.Disk{}, fmt.Errorf("measure the free space of %s: %w", dir, err)
	}
	block := api.Bytes(fs.Bsize)
	return space.Disk{
		ID:   fmt.Sprintf("%s/%d", bootID(), file.Dev),
		Size: api.Bytes(fs.Blocks-fs.Bfree+fs.Bavail) * block,
		Free: api.Bytes(fs.Bavail) * block,
	}, nil
}

// bootID tells machines apart. The ID of a file system does not: all machines made from one image share it.
var bootID = sync.OnceValue(func() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // every Linux has it
	return strings.TrimSpace(string(id))
})
