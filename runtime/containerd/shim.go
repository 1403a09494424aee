package containerd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// shimWait limits the wait for a killed process to disappear.
const shimWait = 10 * time.Second

// reapShim kills the shim of a container without a task. If the daemon is killed while it creates a task, the shim
// stays, but the daemon does not list the task after its restart (containerd#10421).
//
// When a shim ends, the daemon notices it and cleans up most of the rest. Meanwhile it says that there is no task, but
// refuses a new one with the same ID. So reapShim waits for that.
func (e *Engine) reapShim(ctx context.Context, id api.ProcessID) error {
	pid, err := e.shimOf(id)
	if err != nil {
		return err
	}
	if pid != 0 {
		bundle, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)) // empty if the shim has just ended
		e.noteBundle(bundle)
		if err := e.killShim(ctx, pid, id); err != nil {
			return err
		}
	}
	return e.awaitCleanup(ctx, id)
}

// killShim ends a shim, unless it is the daemon's way to clean up after one.
func (e *Engine) killShim(ctx context.Context, pid int, id api.ProcessID) error {
	shim, err := os.FindProcess(pid) // a handle, safe if the PID is reused
	if err != nil {
		return fmt.Errorf("shim of container %s: %w", id, err)
	}
	defer shim.Release()
	if e.roleOf(pid, id) != shimServes {
		return nil
	}
	if err := shim.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("end shim of container %s: %w", id, err)
	}
	if !within(ctx, shimWait, func() bool { return e.roleOf(pid, id) != shimServes }) {
		return api.Errorf(api.CodeUnavailable, "the shim of container %s does not end", id)
	}
	return nil
}

// within reports whether something becomes true in time.
func within(ctx context.Context, limit time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
		}
	}
	return true
}

// shimSocket returns the path of the socket of a container's shim. The file remains if the shim was killed.
func (e *Engine) shimSocket(id api.ProcessID) string {
	name := sha256.Sum256([]byte(filepath.Join(e.cfg.Socket, e.cfg.Namespace, string(id))))
	return fmt.Sprintf("/run/containerd/s/%x", name)
}

// shimOf returns the PID of a container's shim, or else of the one that cleans up after it. It is 0 if there is none.
func (e *Engine) shimOf(id api.ProcessID) (int, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return 0, fmt.Errorf("look for the shim of container %s: %w", id, err)
	}
	cleaner := 0
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		switch e.roleOf(pid, id) {
		case shimServes:
			return pid, nil
		case shimCleans:
			cleaner = pid
		}
	}
	return cleaner, nil
}

// shimRole is what a process does for a container. The daemon also runs the program of the shim with an additional
// argument, "start" or "delete", to start a shim and to clean up.
type shimRole int

const (
	noShim shimRole = iota
	shimServes
	shimCleans
)

// roleOf tells the role of a process by its command line.
func (e *Engine) roleOf(pid int, id api.ProcessID) shimRole {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return noShim
	}
	args := strings.Split(string(bytes.TrimRight(b, "\x00")), "\x00")
	last := args[len(args)-1]
	switch {
	case !strings.HasPrefix(filepath.Base(args[0]), "containerd-shim-"), last == "start",
		valueOf(args, "-namespace") != e.cfg.Namespace, valueOf(args, "-id") != string(id):
		return noShim
	case last == "delete":
		return shimCleans
	}
	return shimServes
}

func valueOf(args []string, flag string) string {
	for i, a := range args[:len(args)-1] {
		if a == flag {
			return args[i+1]
		}
	}
	return ""
}
