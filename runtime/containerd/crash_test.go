package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// leftOf lists everything on the machine that belongs to a container.
func (m *machine) leftOf(t *testing.T, id api.ProcessID) string {
	t.Helper()
	var b strings.Builder
	for pid, args := range processes(t) {
		if strings.Contains(args, m.socket()) && strings.Contains(args, " "+string(id)+" ") || strings.HasPrefix(args, "/guest out "+string(id)+" ") {
			fmt.Fprintf(&b, "process %d %s\n", pid, args)
		}
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(mounts)) {
		if strings.Contains(line, m.dir) && strings.Contains(line, "/"+string(id)+"/") {
			b.WriteString("mount " + line)
		}
	}
	for _, pattern := range []string{
		"/sys/fs/cgroup/*/" + m.cgroup + "/" + string(id), "/sys/fs/cgroup/" + m.cgroup + "/" + string(id), "/run/containerd/runc/" + m.cgroup + "/" + string(id),
		m.dir + "/engine/files/" + string(id), m.engine.shimSocket(id),
	} {
		found, _ := filepath.Glob(pattern) // the pattern is well formed
		for _, f := range found {
			fmt.Fprintf(&b, "file %s\n", f)
		}
	}
	if _, err := m.engine.client.SnapshotService(snapshotter).Stat(t.Context(), string(id)); !errdefs.IsNotFound(err) {
		fmt.Fprintf(&b, "snapshot, %v\n", err)
	}
	if c, err := m.engine.Inspect(t.Context(), id); api.CodeOf(err) != api.CodeNotFound {
		fmt.Fprintf(&b, "container %+v, %v\n", c, err)
	}
	return b.String()
}

// From Create to Remove, a container of the test takes about 150 ms, most of it in Create. The rounds cover this time.
const (
	rounds = 12
	step   = 12 * time.Millisecond
)

// TestDaemonKilledAtAnyMoment: if containerd is killed at any moment in the life of a container, Remove still removes
// everything that is left of it.
func TestDaemonKilledAtAnyMoment(t *testing.T) {
	need.Long(t)
	m := newMachine(t)
	image := runtimetest.Image{}
	image.Entrypoint = []string{"/guest"}
	ref := m.push(t, image)
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	for i := range rounds {
		id := api.ProcessID(fmt.Sprintf("pcrash%02d", i))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		var wg sync.WaitGroup
		var life []string
		wg.Go(func() {
			note := func(what string, err error) bool {
				life = append(life, fmt.Sprintf("%s: %v", what, err))
				return err == nil
			}
			if note("create", m.engine.Create(ctx, runtime.Spec{ID: id, Image: ref, Command: []string{"out", string(id), "stay"}, Log: runtime.Log{Dir: m.dir + "/log-" + string(id)}})) {
				_, err := m.engine.Start(ctx, id)
				if note("start", err) {
					note("remove", m.engine.Remove(ctx, id))
				}
			}
		})
		time.Sleep(time.Duration(i) * step) // each round kills at a later moment
		m.kill()
		cancel()
		wg.Wait()
		m.launch(t)
		left, gone := await.Until(20*time.Second, func() (string, bool) { // the daemon cleans up, the client connects again
			if err := m.engine.Remove(t.Context(), id); err != nil {
				return err.Error(), false
			}
			left := m.leftOf(t, id)
			return left, left == ""
		})
		if !gone {
			t.Errorf("killed after %s (%s): remove leaves\n%s", time.Duration(i)*step, strings.Join(life, "; "), left)
		}
	}
	m.kill()
	m.launch(t) // at its start, it removes its own directories of containers that are gone
	left, _ := filepath.Glob(m.dir + "/state/io.containerd.runtime.v2.task/*/*")
	for _, dir := range left {
		// If the daemon was killed before it had recorded the runtime of a container, it does not know which runtime to
		// ask. It then keeps the directory until the machine restarts.
		if _, err := os.Stat(dir + "/runtime"); err == nil {
			t.Errorf("the daemon keeps %s", dir)
		}
	}
}

// TestAnExecThatLosesTheDaemon: if containerd stops, as during its upgrade, the error must not blame the command. A
// health check would count that as a failure.
func TestAnExecThatLosesTheDaemon(t *testing.T) {
	need.Rack(t)
	m, ctx := newMachine(t), t.Context()
	image := runtimetest.Image{}
	image.Entrypoint = []string{"/guest"}
	ref := m.push(t, image)
	_, pulled := m.engine.Pull(ctx, ref, nil)
	created := m.engine.Create(ctx, runtime.Spec{ID: "plosing", Image: ref, Command: []string{"stay"}})
	if _, err := m.engine.Start(ctx, "plosing"); errors.Join(pulled, created, err) != nil {
		t.Fatal(pulled, created, err)
	}
	output, stdout := io.Pipe()
	ended := make(chan error)
	go func() {
		_, err := m.engine.Exec(ctx, "plosing", runtime.ExecSpec{
			Args: []string{"/guest", "sleep", "500ms", "out", "running", "stay"}, Streams: runtime.Streams{Stdout: stdout}})
		stdout.Close()
		ended <- err
	}()
	if _, err := output.Read(make([]byte, 100)); err != nil {
		t.Fatal(<-ended)
	}
	m.kill()
	if err := <-ended; api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("the exec has ended with %v (%v)", err, api.CodeOf(err))
	}
	m.launch(t)
	await.For(t, "the removal", time.Minute, func() (string, bool) {
		err := m.engine.Remove(ctx, "plosing")
		return fmt.Sprint(err), err == nil
	})
}
