// Package cgrouplock spares containers that start a wait in the kernel.
//
// To move a process into a control group, the kernel takes a lock that every fork and exit shares. If nobody has taken
// it for a moment, the kernel first waits until each processor has passed a quiet state (an RCU grace period). That
// takes 4 to 16 ms, in which runc does nothing. So while containerd and runc prepare a container, this program moves
// itself into the control group that it is already in, again and again. Its first move does the waiting.
//
// The mount option favordynmods avoids the wait too. But it makes all forks of the machine slower, all the time, so it
// is for the operator to choose.
package cgrouplock

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// every is the time between two moves. It is shorter than a grace period, after which the lock is slow again.
	every = 2 * time.Millisecond
	// most is how long the moves go on. Nobody notices the wait in a start that takes longer.
	most = 500 * time.Millisecond
)

// root is the mount point of control groups.
const root = "/sys/fs/cgroup"

// moving is set while a goroutine moves this program. One is enough for all containers.
var moving atomic.Bool

// Prepare keeps the lock quick to take, until done is called or half a second has passed. If it cannot, containers
// only start a little later.
func Prepare() (done func()) {
	ctx, done := context.WithTimeout(context.Background(), most)
	if moving.CompareAndSwap(false, true) {
		go func() {
			defer moving.Store(false)
			move(ctx)
		}()
	}
	return done
}

// move moves this program into its own control group until ctx ends.
func move(ctx context.Context) {
	pid := strconv.Itoa(os.Getpid())
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return
	}
	procs, found := ownGroup(root, string(groups), pid)
	if !found {
		return
	}
	f, err := os.OpenFile(procs, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	for ctx.Err() == nil {
		if _, err := f.WriteString(pid); err != nil {
			return
		}
		time.Sleep(every) // nothing tells when the lock becomes slow
	}
}

// ownGroup returns the list of processes of a control group that has pid. groups is what /proc/PID/cgroup says. In a
// cgroup namespace, its paths may name other groups below root, so the list itself must confirm it.
func ownGroup(root, groups, pid string) (procs string, found bool) {
	for line := range strings.Lines(groups) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 || fields[1] != "" && fields[1] != "pids" { // version 2, or version 1
			continue
		}
		procs = filepath.Join(root, fields[1], fields[2], "cgroup.procs")
		if list, err := os.ReadFile(procs); err == nil && slices.Contains(strings.Fields(string(list)), pid) {
			return procs, true
		}
	}
	return "", false
}
