// Package daemon runs processes that outlive the one that started them.
package daemon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// Daemon is a process that outlives the one that started it. Its pid file holds PID and start time, so that a reused
// PID is never mistaken for it. Further lines are the processes that it took over from.
type Daemon struct {
	Name    string
	PIDFile string
	LogFile string
	Args    []string // the program and its flags
	// TakesOver means that a new process can start beside a running one and replace it without a gap. The old one
	// exits when it has nothing left to do.
	TakesOver bool
	// Exited is called when a process that Supervise has started is gone; may be nil.
	Exited func()
}

// Start starts the daemon in its own session.
func (d *Daemon) Start() error {
	log, err := os.OpenFile(d.LogFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if err != nil {
		return fmt.Errorf("start %s: %w", d.Name, err)
	}
	defer log.Close()
	cmd := exec.Command(d.Args[0], d.Args[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", d.Name, err)
	}
	pid := cmd.Process.Pid
	go cmd.Wait() // reaps it if it exits before this process
	at, err := startTime(pid)
	if err != nil {
		return fmt.Errorf("start %s: it ended at once: %s", d.Name, Failure(d.LogFile))
	}
	before, err := d.read()
	if err != nil {
		return err
	}
	lines := fmt.Appendf(nil, "%d %d\n", pid, at)
	for _, b := range before {
		if b.runs() {
			lines = fmt.Appendf(lines, "%d %d\n", b.pid, b.at)
		}
	}
	if err := os.WriteFile(d.PIDFile, lines, 0o600); err != nil {
		return fmt.Errorf("start %s: %w", d.Name, err)
	}
	return nil
}

// pidEntry is a line of a pid file: the PID of a process and its start time.
type pidEntry struct {
	pid int
	at  uint64
}

func (s pidEntry) runs() bool {
	at, err := startTime(s.pid)
	return err == nil && at == s.at
}

// read reads the pid file, the newest process first. It ignores incomplete lines.
func (d *Daemon) read() (list []pidEntry, err error) {
	b, err := os.ReadFile(d.PIDFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("find %s: %w", d.Name, err)
	}
	for line := range strings.Lines(string(b)) {
		var s pidEntry
		if _, err := fmt.Sscan(line, &s.pid, &s.at); err == nil {
			list = append(list, s)
		}
	}
	return list, nil
}

// WritePID writes the pid file of this process, so that another one can stop it.
func WritePID(path string) error {
	at, err := startTime(os.Getpid())
	if err != nil {
		return err
	}
	return os.WriteFile(path, fmt.Appendf(nil, "%d %d\n", os.Getpid(), at), 0o600)
}

// Runs reports whether the daemon runs.
func (d *Daemon) Runs() (bool, error) {
	list, err := d.read()
	return len(list) > 0 && list[0].runs(), err
}

// flagsMax is how long outdated waits for the flags of a process.
const flagsMax = 5 * time.Second

// outdated reports whether the daemon runs another executable than this process, or has other flags than it should:
// one of them was upgraded, or the flags were changed.
func (d *Daemon) outdated() (bool, error) {
	list, err := d.read()
	if err != nil || len(list) == 0 || !list[0].runs() {
		return false, err
	}
	theirs, err := os.Stat(fmt.Sprintf("/proc/%d/exe", list[0].pid))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil // it has just ended
	}
	if err != nil {
		return false, fmt.Errorf("find the program of %s: %w", d.Name, err)
	}
	ours, err := os.Stat("/proc/self/exe")
	if err != nil {
		return false, fmt.Errorf("find the program of this process: %w", err)
	}
	if !os.SameFile(theirs, ours) {
		return true, nil
	}
	var line []byte
	WaitFor(context.Background(), flagsMax, func() bool { // a program that has just started has none for a moment
		line, err = os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", list[0].pid))
		return err != nil || len(line) > 0 || !list[0].runs()
	})
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(line) == 0 {
		return false, nil // it has just ended
	}
	if err != nil {
		return false, fmt.Errorf("find the flags of %s: %w", d.Name, err)
	}
	flags := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	return !slices.Equal(flags[1:], d.Args[1:]), nil
}

// Stop ends the daemon and those that it took over from: SIGTERM, then SIGKILL after grace.
func (d *Daemon) Stop(ctx context.Context, grace time.Duration) error {
	list, err := d.read()
	if err != nil || len(list) == 0 {
		return err
	}
	var failed error
	for _, s := range list {
		failed = errors.Join(failed, d.end(ctx, s, grace))
	}
	if failed != nil {
		return failed
	}
	return os.RemoveAll(d.PIDFile)
}

// Kill kills a daemon that hangs, so that Supervise starts a new one. Those that it took over from keep running.
func (d *Daemon) Kill() error {
	list, err := d.read()
	if err != nil || len(list) == 0 {
		return err
	}
	p, err := os.FindProcess(list[0].pid) // a pidfd, so a reused PID does not matter
	if err != nil {
		return fmt.Errorf("kill %s: %w", d.Name, err)
	}
	defer p.Release()
	if !list[0].runs() {
		return nil
	}
	if err := p.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill %s: %w", d.Name, err)
	}
	return nil
}

// end ends one process.
func (d *Daemon) end(ctx context.Context, s pidEntry, grace time.Duration) error {
	p, err := os.FindProcess(s.pid) // a pidfd, so a reused PID does not matter
	if err != nil {
		return nil
	}
	defer p.Release()
	if !s.runs() {
		return nil
	}
	for _, sig := range []os.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if err := p.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return fmt.Errorf("stop %s: %w", d.Name, err)
		}
		if WaitFor(ctx, grace, func() bool { return !s.runs() }) {
			return nil
		}
	}
	return api.Errorf(api.CodeInternal, "%s (pid %d) does not end", d.Name, s.pid)
}

// restartPause is the shortest time between two starts of a daemon. On a kernel that does not report the end of a
// process, it is also how often Supervise looks.
const restartPause = 500 * time.Millisecond

// restartPauseMax is how far that time grows while a daemon exits right after each start.
const restartPauseMax = 4 * time.Second

// Supervise starts the daemon again whenever it has ended, until ctx ends. It sleeps while the daemon runs.
func (d *Daemon) Supervise(ctx context.Context, log *slog.Logger) error {
	if err := d.replaceOutdated(log); err != nil {
		return err
	}
	started := false
	for pause := restartPause; ; {
		list, err := d.read()
		if err != nil {
			return err
		}
		if len(list) > 0 && list[0].runs() {
			pause = restartPause
			if list[0].awaitEnd(ctx) == nil && ctx.Err() == nil {
				continue
			}
		} else {
			if started && d.Exited != nil {
				d.Exited()
			}
			started = true
			log.Info("daemon started", "name", d.Name)
			if err := d.Start(); err != nil {
				log.Error("daemon not started", "name", d.Name, "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		pause = min(2*pause, restartPauseMax)
	}
}

// awaitEnd returns when a running process has ended, or ctx. It is an error if the kernel cannot tell: Linux can since
// 5.10.
func (s pidEntry) awaitEnd(ctx context.Context) error {
	fd, err := unix.PidfdOpen(s.pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return err
	}
	process := os.NewFile(uintptr(fd), "process")
	defer process.Close()
	if !s.runs() { // the PID may be that of another process by now
		return nil
	}
	conn, err := process.SyscallConn()
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { process.Close() })()
	return conn.Read(func(fd uintptr) (ended bool) {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		return n > 0 || err != nil && !errors.Is(err, unix.EINTR)
	})
}

// replaceOutdated replaces the daemon if it runs another version than this process, or has other flags.
func (d *Daemon) replaceOutdated(log *slog.Logger) error {
	if !d.TakesOver {
		return nil
	}
	outdated, err := d.outdated()
	if err != nil || !outdated {
		return err
	}
	log.Info("daemon of another version or with other flags replaced", "name", d.Name)
	if err := d.Start(); err != nil {
		log.Error("daemon not replaced", "name", d.Name, "err", err)
	}
	return nil
}

// WaitFor polls until ok returns true, for at most limit.
func WaitFor(ctx context.Context, limit time.Duration, ok func() bool) bool {
	deadline := time.Now().Add(limit)
	for !ok() {
		if time.Now().After(deadline) || ctx.Err() != nil {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

// startTime returns when a process started, in ticks since boot (proc(5), field 22 of stat). A zombie does not count
// as running.
func startTime(pid int) (uint64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := bytes.Cut(b, []byte(") "))
	fields := strings.Fields(string(rest))
	if len(fields) < 20 || fields[0] == "Z" {
		return 0, fs.ErrNotExist
	}
	return strconv.ParseUint(fields[19], 10, 64)
}
