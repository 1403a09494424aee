package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/need"
)

// asDaemon is the environment variable that makes TestAsDaemon run as a daemon.
const asDaemon = "SLIPWAY_TEST_AS_DAEMON"

// TestAsDaemon is not a test: it runs as a daemon whose program is the same as that of its supervisor.
func TestAsDaemon(t *testing.T) {
	need.Parent(t, asDaemon)
	time.Sleep(time.Minute) // it runs until it is stopped
}

// TestDaemonOfAnotherVersionIsReplaced: if a daemon runs another program than its supervisor, or has other flags than
// it should, the supervisor starts one successor. The old process is not stopped, but ends by itself. A daemon that is
// up to date is left alone.
func TestDaemonOfAnotherVersionIsReplaced(t *testing.T) {
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(asDaemon, "1")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	old := &Daemon{Name: "router", PIDFile: filepath.Join(dir, "pid"), LogFile: filepath.Join(dir, "log"), Args: []string{sleep, "60"}}
	if err := old.Start(); err != nil {
		t.Fatal(err)
	}
	next := *old
	next.Args, next.TakesOver = []string{self, "-test.run", "^TestAsDaemon$"}, true
	t.Cleanup(func() {
		if err := next.Stop(context.Background(), time.Minute); err != nil {
			t.Error(err)
		}
	})
	first := pidsOf(t, old)
	stays := *old
	once(t, &stays)
	if got := pidsOf(t, old); fmt.Sprint(got) != fmt.Sprint(first) {
		t.Fatalf("what cannot take over was replaced: %v, %v before", got, first)
	}
	once(t, &next)
	second := pidsOf(t, &next)
	if len(second) != 2 || second[1] != first[0] {
		t.Fatalf("%v is running, want a successor and %v", second, first)
	}
	once(t, &next)
	if got := pidsOf(t, &next); fmt.Sprint(got) != fmt.Sprint(second) {
		t.Fatalf("%v is running, want %v still", got, second)
	}
	next.Args = append(next.Args, "-test.v")
	for range 2 {
		once(t, &next)
		if got := pidsOf(t, &next); len(got) != 3 || got[1] != second[0] {
			t.Fatalf("%v is running with other flags, want one successor and %v", got, second)
		}
	}
	if err := next.Stop(t.Context(), time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := pidsOf(t, &next); len(got) != 0 {
		t.Errorf("%v is running after it was stopped", got)
	}
}

// TestADaemonThatEndsIsStartedAgain: the supervisor notices the end of a daemon that another process has started.
func TestADaemonThatEndsIsStartedAgain(t *testing.T) {
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	d := &Daemon{Name: "router", PIDFile: filepath.Join(dir, "pid"), LogFile: filepath.Join(dir, "log"), Args: []string{sleep, "600"}}
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	first := pidsOf(t, d)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- d.Supervise(ctx, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := d.Stop(context.Background(), time.Minute); err != nil {
			t.Error(err)
		}
	})
	if err := syscall.Kill(first[0], syscall.SIGSTOP); err != nil { // it hangs
		t.Fatal(err)
	}
	if err := d.Kill(); err != nil {
		t.Fatal(err)
	}
	await.For(t, "another process", time.Minute, func() (string, bool) {
		now := pidsOf(t, d)
		return fmt.Sprint(now), len(now) == 1 && now[0] != first[0]
	})
}

// once runs one round of supervision.
func once(t *testing.T, d *Daemon) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := d.Supervise(ctx, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
}

// pidsOf returns the running processes of a daemon, the newest first.
func pidsOf(t *testing.T, d *Daemon) (pids []int) {
	t.Helper()
	list, err := d.read()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range list {
		if s.runs() {
			pids = append(pids, s.pid)
		}
	}
	return pids
}
