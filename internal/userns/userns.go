// Package userns has the ranges of IDs that user namespaces get on a node.
//
// A range exists only while its processes run. Images and volumes keep the IDs that a container sees, and are mounted
// with a mapping. So each node chooses ranges by itself, and another one each time. Only what a container writes
// outside its volumes has the IDs of the node.
package userns

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"syscall"

	"github.com/containerd/containerd/v2/pkg/sys"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// Range is the ID, on the node, of root in a user namespace. The other users and groups follow it. 0 is the node's own
// namespace.
type Range uint32

// The ranges lie above those of /etc/subuid, and below what programs take for negative numbers.
const (
	Size  = api.NamespaceIDs
	first = 1 << 30
	Count = first / Size
)

// Numbered returns one of Count ranges.
func Numbered(n int) Range { return Range(first + n%Count*Size) }

// Of returns the range that an ID of the node is in; 0 for none.
func Of(id uint32) Range {
	if id < first || id >= first+Count*Size {
		return 0
	}
	return Range(id - id%Size)
}

// OfRoot returns the range of a container, by the owner of its root directory.
func OfRoot(dir fs.FileInfo) Range { return Of(dir.Sys().(*syscall.Stat_t).Uid) }

// Outside returns the ID on the node for one in the container.
func (r Range) Outside(id uint32) int { return int(r) + int(id) }

// Inside returns the ID in the container for one on the node. One of another range stays as it is.
func (r Range) Inside(id uint32) int {
	if Of(id) != r {
		return int(id)
	}
	return int(id) - int(r)
}

// Mapping returns the range as containerd writes it.
func (r Range) Mapping() string { return fmt.Sprintf("0:%d:%d", r, Size) }

// NewNetwork creates a user namespace, and returns a network namespace that it owns. A container can mount /sys only
// in such a one.
//
// The kernel counts watches of files and the like for the owner of a user namespace, so that is root of the range. But
// runc needs CAP_SYS_RESOURCE to set limits in a namespace of another user. Where root lacks it, root is the owner.
func (r Range) NewNetwork() (made *os.File, err error) {
	open := func(pid int) (err error) {
		made, err = os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
		return err
	}
	if has, _ := unix.PrctlRetInt(unix.PR_CAPBSET_READ, unix.CAP_SYS_RESOURCE, 0, 0, 0); has == 1 {
		err = sys.UnshareAfterEnterUserns(r.Mapping(), r.Mapping(), unix.CLONE_NEWNET, open)
	} else {
		err = r.ownedByRoot(open)
	}
	if err != nil && made != nil {
		made.Close()
	}
	return made, err
}

// ownedByRoot calls do with a process in new namespaces. It is traced, so it stops before its first instruction.
func (r Range) ownedByRoot(do func(pid int) error) error {
	runtime.LockOSThread() // its tracer is this thread
	defer runtime.UnlockOSThread()
	ids := []syscall.SysProcIDMap{{HostID: int(r), Size: Size}}
	child, err := os.StartProcess("/proc/self/exe", []string{"userns"}, &os.ProcAttr{Sys: &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNET, UidMappings: ids, GidMappings: ids,
		GidMappingsEnableSetgroups: true, Ptrace: true, Pdeathsig: unix.SIGKILL,
	}})
	if err != nil {
		return fmt.Errorf("create a user namespace: %w", err)
	}
	err = errors.Join(do(child.Pid), child.Kill())
	for status := unix.WaitStatus(0x7f); !status.Signaled() && !status.Exited(); { // its stop may be reported first
		if _, gone := unix.Wait4(child.Pid, &status, 0, nil); gone != nil && !errors.Is(gone, unix.EINTR) {
			break
		}
	}
	return errors.Join(err, child.Release())
}

// AsRoot calls do as one who creates files for root of the range, and keeps all capabilities. Root of the node cannot
// create a file in a mount that has no ID for it. Goroutines that do starts are not changed.
func (r Range) AsRoot(do func() error) error {
	if r == 0 {
		return do()
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with the goroutine
		header, had := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
		err := unix.Capget(&header, &had[0])
		if err == nil {
			err = errors.Join(unix.Setfsgid(int(r)), unix.Setfsuid(int(r)), unix.Capset(&header, &had[0]))
		}
		if err == nil {
			err = do()
		}
		done <- err
	}()
	return <-done
}
