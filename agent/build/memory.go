package build

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"slipway/agent/memory"
	"slipway/api"
)

// IdleOn returns Config.Idle for a machine with the given memory. On a small machine, an idle engine takes as much as
// several apps.
func IdleOn(total api.Bytes) time.Duration {
	if total <= 4*api.GiB {
		return 30 * time.Second
	}
	return IdleDefault
}

// memoryDir returns the directory with the memory files of a cgroup.
func memoryDir(cgroup string) string {
	if cgroupV2() {
		return filepath.Join(cgroupRoot, cgroup)
	}
	return filepath.Join(cgroupRoot, "memory", cgroup)
}

// Memory returns the memory of the engine and of all build steps.
func (b *Builder) Memory() api.Bytes {
	steps := memory.OfCgroup(os.DirFS(memoryDir(b.config.Cgroup)))
	return steps + memory.OfCgroup(os.DirFS(memoryDir(b.config.engineGroup())))
}

// Evict frees memory for the node. It kills the largest build step, or the engine if no step runs.
func (b *Builder) Evict() error {
	pids := largestGroup(memoryDir(b.config.Cgroup))
	if len(pids) == 0 {
		pids = largestGroup(memoryDir(b.config.engineGroup()))
	}
	if len(pids) == 0 {
		return errors.New("no build is running")
	}
	b.evictions.Add(1)
	for _, pid := range pids {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("kill build process %d: %w", pid, err)
		}
	}
	return nil
}

// largestGroup returns the processes of the cgroup that uses most memory, of those in a tree that have any.
func largestGroup(root string) (pids []int) {
	var most api.Bytes
	// Errors mean that a step has just ended.
	_ = filepath.WalkDir(root, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return nil
		}
		list, _ := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		used := memory.OfCgroup(os.DirFS(dir))
		if len(list) == 0 || used < most {
			return nil
		}
		most = used
		pids = nil
		for word := range strings.FieldsSeq(string(list)) {
			if pid, _ := strconv.Atoi(word); pid > 0 {
				pids = append(pids, pid)
			}
		}
		return nil
	})
	return pids
}

// explainEviction adds to the error of a build that Evict was called since it began.
func (b *Builder) explainEviction(err error, evictionsBefore int64) error {
	if err == nil || b.evictions.Load() == evictionsBefore {
		return err
	}
	return api.Errorf(api.CodeOf(err), "the node ran out of memory during this build (see slipway status): %w", err)
}
