package containerd

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// beforeRunc puts a program in front of runc that runs a line of shell first.
func beforeRunc(t *testing.T, line string) {
	t.Helper()
	runc, err := exec.LookPath("runc")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\n%s\nexec %s \"$@\"\n", line, runc)
	if err := os.WriteFile(filepath.Join(dir, "runc"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

// recordRunc records the arguments of each call of runc.
func recordRunc(t *testing.T) (calls func() string) {
	t.Helper()
	list := filepath.Join(t.TempDir(), "calls")
	beforeRunc(t, `echo "$*" >>`+list)
	return func() string {
		b, err := os.ReadFile(list)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
}

// TestRemoveKillsOnlyWhatRuns: when the main process ends, the kernel ends everything else in the container. So only a
// container that still runs needs a runc that kills.
func TestRemoveKillsOnlyWhatRuns(t *testing.T) {
	need.Rack(t)
	calls := recordRunc(t)
	m := newMachine(t)
	image := runtimetest.Image{}
	image.Entrypoint = []string{"/bin/sh", "-c"}
	ref := m.push(t, image)
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	for id, c := range map[api.ProcessID]struct {
		command string
		ends    bool
	}{"pends": {"sleep 1000 & sleep 2", true}, "pruns": {"sleep 1000 & sleep 1000", false}} {
		if err := m.engine.Create(t.Context(), runtime.Spec{ID: id, Image: ref, Command: []string{c.command}}); err != nil {
			t.Fatal(err)
		}
		if _, err := m.engine.Start(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		var beside sync.WaitGroup
		beside.Go(func() { // ends with the container, in whatever way
			_, _ = m.engine.Exec(t.Context(), id, runtime.ExecSpec{Args: []string{"sleep", "1000"}})
		})
		if c.ends {
			await.For(t, "end of the main process", time.Minute, func() (string, bool) {
				found, err := m.engine.Inspect(t.Context(), id)
				return fmt.Sprintf("%+v, %v", found, err), found.State == runtime.ContainerExited
			})
			for _, dir := range m.engine.cgroup(id).dirs() {
				if pids, err := processesOf(dir); err != nil || len(pids) > 0 {
					t.Errorf("%s has ended, but %d still run in %s, %v", id, pids, dir, err)
				}
			}
		}
		if err := m.engine.Remove(t.Context(), id); err != nil {
			t.Error(err)
		}
		beside.Wait()
		if left := m.leftOf(t, id); left != "" {
			t.Errorf("of %s, this is left:\n%s", id, left)
		}
		if killed := regexp.MustCompile(` kill .*` + string(id)).MatchString(calls()); killed == c.ends {
			t.Errorf("%s: killed is %t, but it had ended is %t:\n%s", id, killed, c.ends, calls())
		}
	}
}

// TestRemoveWithAShimThatHangs: the shim is killed, and everything is removed, also if the daemon is slow to clean up
// after it. So the container can start again at once.
func TestRemoveWithAShimThatHangs(t *testing.T) {
	need.Rack(t)
	beforeRunc(t, `case "$*" in *" delete "*) sleep 1; esac`)
	m := newMachine(t)
	image := runtimetest.Image{}
	image.Entrypoint = []string{"/bin/sh", "-c"}
	ref := m.push(t, image)
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	start := func() {
		t.Helper()
		spec := runtime.Spec{ID: "phangs", Image: ref, Command: []string{"sleep 1000"}}
		if err := m.engine.Create(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
		if _, err := m.engine.Start(t.Context(), "phangs"); err != nil {
			t.Fatal(err)
		}
	}
	start()
	shim, err := m.engine.shimOf("phangs")
	if err != nil || shim == 0 {
		t.Fatalf("shim %d: %v", shim, err)
	}
	if err := syscall.Kill(shim, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := m.engine.Remove(ctx, "phangs"); err != nil {
		t.Error(err)
	}
	if left := m.leftOf(t, "phangs"); left != "" {
		t.Errorf("this is left:\n%s", left)
	}
	start()
	if err := m.engine.Remove(ctx, "phangs"); err != nil {
		t.Error(err)
	}
}

// TestRemoveFreesAFullDisk: while the daemon cannot write to its database, as on a full disk, the files of a container
// go all the same.
func TestRemoveFreesAFullDisk(t *testing.T) {
	need.Rack(t)
	m := newMachine(t)
	ref := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	if err := m.engine.Create(t.Context(), runtime.Spec{ID: "pfull", Image: ref, Command: []string{"true"}}); err != nil {
		t.Fatal(err)
	}
	written, _, err := m.engine.LayerDirs(t.Context(), "pfull")
	if err == nil {
		err = os.WriteFile(written+"/large", []byte("the last bytes"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	database := m.dir + "/root/io.containerd.metadata.v1.bolt/meta.db"
	if out, err := exec.Command("chattr", "+i", database).CombinedOutput(); err != nil {
		need.Missing(t, "a file system with immutable files: %v: %s", err, out)
	}
	refused := m.engine.Remove(t.Context(), "pfull")
	if err := exec.Command("chattr", "-i", database).Run(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(written + "/large"); refused == nil || err == nil {
		t.Errorf("the removal: %v; the file: %v", refused, err)
	}
	if err := m.engine.Remove(t.Context(), "pfull"); err != nil {
		t.Errorf("with room again: %v", err)
	}
}

// TestAnExecThatOutlastsItsContainerLeavesNoPipes: its reader is still busy when the container has gone. The harness
// looks for the pipes.
func TestAnExecThatOutlastsItsContainerLeavesNoPipes(t *testing.T) {
	need.Rack(t)
	m := newMachine(t)
	ref := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	const id = "pgoes"
	if err := m.engine.Create(t.Context(), runtime.Spec{ID: id, Image: ref, Command: []string{"sleep", "1000"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := m.engine.Start(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	output, w := io.Pipe()
	go func() {
		_, err := m.engine.Exec(t.Context(), id, runtime.ExecSpec{Args: []string{"echo", "hi"}, Streams: runtime.Streams{Stdout: w}})
		w.CloseWithError(err)
	}()
	if _, err := output.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := m.engine.Remove(t.Context(), id); err != nil {
		t.Error(err)
	}
	_, _ = io.Copy(io.Discard, output) // until Exec has returned, in whatever way
}
