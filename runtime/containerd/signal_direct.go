package containerd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"slipway/api"
	"slipway/runtime"
)

// SignalDirectly does what Engine.Signal does, but needs neither containerd nor the shim: it finds the container by its
// cgroup. parent is Config.Cgroup.
func SignalDirectly(parent string, id api.ProcessID, sig syscall.Signal) error {
	if err := runtime.CheckID(id); err != nil {
		return err
	}
	g := cgroup{root: cgroupRoot, name: filepath.Join(parent, string(id)), unified: isUnified(cgroupRoot)}
	dir := filepath.Dir(g.file("pids", "cgroup.procs"))
	pids, err := processesOf(dir)
	if err != nil {
		return fmt.Errorf("signal container %s: %w", id, err)
	}
	if sig == syscall.SIGKILL && len(pids) > 0 {
		f := g.freezer()
		return errors.Join(killAll(dir), f.set(f.thaw)) // with cgroup v1, a frozen process does not die
	}
	if i := slices.IndexFunc(pids, firstInNamespace); i >= 0 {
		return signalMain(g, id, pids[i], sig)
	}
	return api.Errorf(api.CodeNotFound, "container %s has no live process", id)
}

// firstInNamespace reports whether a process has PID 1 in a namespace directly below ours.
func firstInNamespace(pid int) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // the process may have ended
	for line := range strings.Lines(string(status)) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "NSpid:" {
			return f[2] == "1"
		}
	}
	return false
}
