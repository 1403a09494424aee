package containerd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"slipway/api"
	"slipway/runtime"
)

// freezer is the part of a cgroup that freezes its processes. It is used directly, so that a container can be thawed
// while the daemon is away, and by a shell.
type freezer struct {
	control, freeze, thaw string // the file, and what to write to it
	status, frozen        string // the file that says when all processes have stopped, and how
}

func (g cgroup) freezer() freezer {
	if g.unified {
		dir := filepath.Join(g.root, g.name)
		return freezer{filepath.Join(dir, "cgroup.freeze"), "1", "0", filepath.Join(dir, "cgroup.events"), "frozen 1"}
	}
	file := filepath.Join(g.root, "freezer", g.name, "freezer.state")
	return freezer{file, "FROZEN", "THAWED", file, "FROZEN"}
}

// set writes to the control file. It is no error if the cgroup is gone.
func (f freezer) set(value string) error {
	file, err := os.OpenFile(f.control, os.O_WRONLY|os.O_TRUNC, 0)
	if err == nil {
		_, err = file.WriteString(value)
		file.Close() // a cgroup has taken the value, or not, by now
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENODEV) {
		return nil
	}
	return err
}

// guardScript thaws when its input ends, or after a time. It outlives the signals that end its parent's group or unit.
const guardScript = `trap '' HUP INT TERM; timeout -s KILL "$1" cat >/dev/null; echo "$2" >"$3"`

// guard starts a process that thaws when the caller has died, or hangs beyond a limit. end thaws, and ends that
// process.
func (f freezer) guard(limit time.Duration) (end func() error, err error) {
	cmd := exec.Command("/bin/sh", "-c", guardScript, "slipway-thaw",
		strconv.FormatFloat(limit.Seconds(), 'f', 3, 64), f.thaw, f.control)
	cmd.Env, cmd.SysProcAttr = []string{"PATH=/usr/bin:/bin"}, &syscall.SysProcAttr{Setsid: true}
	alive, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the process that thaws it after a crash: %w", err)
	}
	return func() error {
		err := f.set(f.thaw)
		alive.Close()
		_ = cmd.Wait() // it fails if the cgroup is gone
		return err
	}, nil
}

// hold freezes the processes, and waits until all have stopped.
func (f freezer) hold(ctx context.Context, limit time.Duration) (thaw func() error, err error) {
	if thaw, err = f.guard(limit); err != nil {
		return nil, err
	}
	for err == nil {
		var status []byte
		if err = f.set(f.freeze); err == nil { // again and again: version 1 can miss a process that forks
			status, err = os.ReadFile(f.status)
		}
		if bytes.Contains(status, []byte(f.frozen)) {
			return thaw, nil
		}
		select {
		case <-ctx.Done():
			err = fmt.Errorf("its processes do not stop: %w", context.Cause(ctx))
		case <-time.After(time.Millisecond):
		}
	}
	return nil, errors.Join(err, thaw())
}

// Freeze implements runtime.Freezer.
func (e *Engine) Freeze(ctx context.Context, id api.ProcessID, limit time.Duration) (func() error, error) {
	runs := func() error {
		c, err := e.Inspect(ctx, id)
		if err == nil && c.State != runtime.ContainerRunning {
			return api.Errorf(api.CodeNotFound, "container %s has no live process", id)
		}
		return err
	}
	if err := runs(); err != nil {
		return nil, err
	}
	thaw, err := e.cgroup(id).freezer().hold(ctx, limit)
	if err != nil {
		return nil, errors.Join(runs(), err) // it may have ended meanwhile
	}
	return thaw, nil
}

// Thaw implements runtime.Freezer.
func (e *Engine) Thaw(id api.ProcessID) error {
	if err := runtime.CheckID(id); err != nil {
		return err
	}
	f := e.cgroup(id).freezer()
	return f.set(f.thaw)
}
