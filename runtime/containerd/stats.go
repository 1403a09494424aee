package containerd

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/runtime"
)

// cgroupRoot is the mount point of the cgroup file system.
const cgroupRoot = "/sys/fs/cgroup"

// unlimited is more memory than any machine has. cgroup v1 reports no limit as a number near 2^63.
const unlimited = 1 << 62

// cgroup is that of a container, v1 or v2. Values that cannot be read are 0, because cgroups disappear with their
// containers.
type cgroup struct {
	root    string // cgroupRoot
	name    string // path below the root, or below each controller in v1
	unified bool   // v2
}

// cgroup returns the cgroup of a container.
func (e *Engine) cgroup(id api.ProcessID) cgroup {
	return cgroup{root: cgroupRoot, name: filepath.Join(e.cfg.Cgroup, string(id)), unified: isUnified(cgroupRoot)}
}

// isUnified reports whether the machine has only cgroup v2. In a hybrid setup, v2 is in its own directory without
// controllers, and v1 is used.
func isUnified(root string) bool {
	_, err := os.Stat(filepath.Join(root, "cgroup.controllers"))
	return err == nil
}

// file returns the path of a file. controller is used only in v1.
func (g cgroup) file(controller, name string) string {
	if g.unified {
		controller = ""
	}
	return filepath.Join(g.root, controller, g.name, name)
}

// text reads a file. It is "" if the file does not exist.
func (g cgroup) text(controller, name string) string { return read(g.file(controller, name)) }

// read returns the content of a file of the kernel, or "" if it cannot be read. Agents read several files of every
// process each 10 seconds, and os.ReadFile takes twice as many system calls.
func read(path string) string {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	var (
		text strings.Builder
		page [4096]byte
	)
	for {
		n, err := unix.Read(fd, page[:])
		if n <= 0 || err != nil {
			return text.String()
		}
		text.Write(page[:n])
	}
}

// number reads a file with one number. "max" and other values for no limit are 0.
func (g cgroup) number(controller, name string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(g.text(controller, name)), 10, 64)
	if err != nil || n > unlimited {
		return 0
	}
	return n
}

// field returns a value from lines of "name value".
func field(text, name string) int64 {
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			return n
		}
	}
	return 0
}

// usage returns the current memory usage, including page cache.
func (g cgroup) usage() int64 {
	if g.unified {
		return g.number("", "memory.current")
	}
	return g.number("memory", "memory.usage_in_bytes")
}

// peak returns the highest memory usage. If the kernel does not record it (v2 before Linux 5.19), it is the current
// usage.
func (g cgroup) peak() api.Bytes {
	n := int64(0)
	if g.unified {
		n = g.number("", "memory.peak")
	} else {
		n = g.number("memory", "memory.max_usage_in_bytes")
	}
	return api.Bytes(max(n, g.usage()))
}

// oomKills counts the processes that the kernel killed for lack of memory, in the cgroup or on the node.
func (g cgroup) oomKills() int {
	if g.unified {
		return int(field(g.text("", "memory.events"), "oom_kill"))
	}
	return int(field(g.text("memory", "memory.oom_control"), "oom_kill"))
}

// boundsSwap reports whether the kernel can limit swap. If not, the file for the limit does not exist, and runc fails.
func boundsSwap(root string) bool {
	pattern := filepath.Join(root, "memory", "memory.memsw.limit_in_bytes")
	if isUnified(root) {
		pattern = filepath.Join(root, "*", "memory.swap.max") // the root cgroup does not have this file
	}
	found, _ := filepath.Glob(pattern) // the pattern is valid
	return len(found) > 0
}

// stats returns the resource usage of the cgroup.
func (g cgroup) stats() runtime.Stats {
	s := runtime.Stats{At: time.Now()}
	s.Read, s.Written = g.disk()
	cpu, cache := g.text("cpu", "cpu.stat"), "total_inactive_file"
	if g.unified {
		s.CPU = time.Duration(field(cpu, "usage_usec")) * time.Microsecond
		s.Throttled = time.Duration(field(cpu, "throttled_usec")) * time.Microsecond
		cache = "inactive_file"
	} else {
		s.CPU = time.Duration(g.number("cpuacct", "cpuacct.usage"))
		s.Throttled = time.Duration(field(cpu, "throttled_time"))
	}
	stat := g.text("memory", "memory.stat")
	s.Memory = api.Bytes(max(0, g.usage()-field(stat, cache)))
	s.Resident = api.Bytes(resident(stat))
	return s
}

// resident returns the anonymous and shared memory in a memory.stat of either version.
func resident(stat string) int64 {
	return max(field(stat, "total_rss")+field(stat, "total_shmem"), field(stat, "anon")+field(stat, "shmem"))
}

// Stats returns the resource usage of a container. All of it comes from files of the kernel: agents ask for every
// process each 10 seconds, and a question to containerd costs more than all the files.
func (e *Engine) Stats(_ context.Context, id api.ProcessID) (runtime.Stats, error) {
	g := e.cgroup(id)
	pid := g.process()
	if pid == "" {
		return runtime.Stats{}, api.Errorf(api.CodeNotFound, "container %s has no live process", id)
	}
	s := g.stats()
	s.Received, s.Sent = traffic(procRoot, pid)
	return s, nil
}
