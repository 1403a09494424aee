package need

import (
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
)

// Root is for a test that mounts, makes namespaces, or gives files to others. Root in an unprivileged container does
// not count.
func Root(t testing.TB) {
	t.Helper()
	if what := missingPrivilege(); what != "" {
		Missing(t, "%s", what)
	}
}

// Privileged reports whether Root lets a test run. It is for helpers that can also do without.
func Privileged() bool { return missingPrivilege() == "" }

var missingPrivilege = sync.OnceValue(func() string {
	const advice = ": run it outside this container, or in a privileged one"
	if os.Geteuid() != 0 {
		return "root: run it with sudo"
	}
	probe := exec.Command("/bin/sh", "-c", ":")
	probe.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID}
	if probe.Run() != nil {
		return "the privilege to create namespaces" + advice
	}
	const write = 2 // W_OK of access(2)
	for _, file := range []string{"/sys/fs/cgroup/cgroup.procs", "/sys/fs/cgroup/memory/cgroup.procs"} {
		if syscall.Access(file, write) == nil {
			return ""
		}
	}
	return "writable cgroups" + advice
})
