package containerd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"slipway/api"
	"slipway/runtime"
)

var _ runtime.Evictor = (*Engine)(nil)

// oomCause says whose memory ran out.
type oomCause int

const (
	noOOM oomCause = iota
	limitOOM
	nodeOOM
)

// oomRecord is what the engine remembers of a container until Remove.
type oomRecord struct {
	score int
	cause oomCause // of the last kill
	kills int      // the kernel's count at that time
}

// limitSlack is how far below its limit a cgroup may be when a request for memory fails: one huge page.
const limitSlack = 2 << 20

// reachesLimit reports whether a file of cgroup v1 shows a usage at the memory limit.
func (g cgroup) reachesLimit(usage string) bool {
	limit := g.number("memory", "memory.limit_in_bytes")
	used := max(g.number("memory", "memory."+usage), g.number("memory", "memory.memsw."+usage))
	return limit > 0 && used >= limit-limitSlack
}

// causeOfKills says why the kernel has killed processes in the cgroup. Version 1 does not record that, so there the
// limit is to blame if the cgroup has ever reached it.
func (g cgroup) causeOfKills() oomCause {
	if g.unified && field(g.text("", "memory.events"), "oom") > 0 || !g.unified && g.reachesLimit("max_usage_in_bytes") {
		return limitOOM
	}
	return nodeOOM
}

// notified takes an OOM notification, and returns noOOM if it is not about this cgroup. Version 1 sends it before the
// kill, and to every cgroup below the one that ran out.
func (r *oomRecord) notified(g cgroup) oomCause {
	full := g.reachesLimit("usage_in_bytes") // read first: the kill ends it
	switch kills := g.oomKills(); {
	case kills > r.kills:
		r.cause = g.causeOfKills()
		r.kills = kills
	case full:
		r.cause = limitOOM
	default:
		return noOOM
	}
	return r.cause
}

// updateOOM changes the record of a container.
func (e *Engine) updateOOM(id api.ProcessID, change func(*oomRecord)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.ooms[id]
	change(&r)
	if r != (oomRecord{}) {
		e.ooms[id] = r
	}
}

func (e *Engine) oomRecord(id api.ProcessID) oomRecord {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ooms[id]
}

// wasOOM reports whether a main process was killed at its own limit, or because the node ran out of memory. If its exit
// code is 0, the kernel killed another process.
func (e *Engine) wasOOM(id api.ProcessID, code int) (limit, node bool) {
	if code == 0 {
		return false, false
	}
	r := e.oomRecord(id)
	if g := e.cgroup(id); g.oomKills() > r.kills {
		r.cause = g.causeOfKills()
	}
	return r.cause == limitOOM, r.cause == nodeOOM
}

// Evict implements runtime.Evictor.
func (e *Engine) Evict(id api.ProcessID) error {
	g := e.cgroup(id)
	if g.process() == "" {
		return api.Errorf(api.CodeNotFound, "container %s has no live process", id)
	}
	e.updateOOM(id, func(r *oomRecord) {
		r.cause = nodeOOM
		r.kills = g.oomKills()
	})
	return SignalDirectly(e.cfg.Cgroup, id, syscall.SIGKILL)
}

// LimitGrowth implements runtime.Evictor, with a limit on the parent cgroup.
func (e *Engine) LimitGrowth(more api.Bytes) error { return e.cgroup("").limitGrowth(more) }

func (g cgroup) limitGrowth(more api.Bytes) error {
	stat := g.text("memory", "memory.stat")
	if stat == "" {
		return nil // the first container creates the cgroup
	}
	file, limit := "memory.limit_in_bytes", "-1"
	cache := field(stat, "total_active_file") + field(stat, "total_inactive_file")
	if g.unified {
		file, limit = "memory.max", "max"
		cache = field(stat, "active_file") + field(stat, "inactive_file") + field(stat, "slab_reclaimable")
	}
	if more > 0 {
		// The usage is read a moment later than the cache, which may have been freed meanwhile.
		limit = fmt.Sprint(max(g.usage()-cache, resident(stat)) + int64(more))
	}
	return os.WriteFile(g.file("memory", file), []byte(limit), 0o644)
}

// SetOOMScore implements runtime.Evictor.
func (e *Engine) SetOOMScore(id api.ProcessID, score int) {
	e.updateOOM(id, func(r *oomRecord) { r.score = score })
	g := e.cgroup(id)
	for range 2 { // the second pass finds the children that were forked during the first
		pids, _ := processesOf(filepath.Dir(g.file("memory", "cgroup.procs"))) // the container may have ended
		for _, pid := range pids {
			g.setScore(pid, score)
		}
	}
}

// scoreExec gives the processes of an exec the OOM score of the container. runc gives them the score that the container
// was created with. crun leaves them that of the shim, so the kernel would kill the main process for their memory.
func (e *Engine) scoreExec(id api.ProcessID, leader int) {
	g := e.cgroup(id)
	score := cmp.Or(e.oomRecord(id).score, runtime.OOMScore)
	if g.setScore(leader, score) {
		for _, r := range g.family(leader) {
			g.setScore(r.pid, score)
		}
	}
}

// setScore sets the OOM score of a process in the cgroup, and reports whether it had another one. Errors mean that the
// process has ended.
func (g cgroup) setScore(pid, score int) bool {
	f, err := os.OpenFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), os.O_RDWR, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	want := fmt.Appendln(nil, score)
	now, _ := io.ReadAll(f)
	if member, _ := g.holds(pid); !member || bytes.Equal(now, want) { // with the file open: the PID may be reused
		return false
	}
	_, _ = f.Write(want)
	return true
}
