package containerd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// TestRemoveAfterTheDaemonHasGivenUp: shims have died, and runc was too slow for the daemon's clean-up. Nothing of a
// removed container stays, and it can start again. Its neighbour keeps its root until all are unmounted.
func TestRemoveAfterTheDaemonHasGivenUp(t *testing.T) {
	need.Rack(t)
	calls := t.TempDir()
	beforeRunc(t, `case "$*" in *" delete "*) for id; do :; done; mkdir `+calls+`/$id 2>&- && exec sleep 6; esac`)
	m := newMachine(t)
	ref := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
		t.Fatal(err)
	}
	start := func(id api.ProcessID) {
		t.Helper()
		err := m.engine.Create(t.Context(), runtime.Spec{ID: id, Image: ref, Command: []string{"sleep", "1000"}})
		if err == nil {
			_, err = m.engine.Start(t.Context(), id)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	remove := func(id api.ProcessID) {
		t.Helper()
		err := m.engine.Remove(t.Context(), id)
		if left := m.leftOf(t, id); err != nil || left != "" {
			t.Errorf("remove %s: %v; this is left:\n%s", id, err, left)
		}
	}
	mounted := func(id api.ProcessID) bool { return strings.Contains(m.leftOf(t, id), "/rootfs ") }

	both := []api.ProcessID{"pone", "ptwo"}
	for _, id := range both {
		start(id)
		if err := m.shim(t, id).Kill(); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range both {
		await.For(t, "the daemon to give up", time.Minute, func() (string, bool) {
			_, unasked := os.Stat(filepath.Join(calls, string(id)))
			pid, err := m.engine.shimOf(id)
			return string(id), unasked == nil && pid == 0 && err == nil
		})
	}
	remove("pone")
	start("pone")
	remove("pone")

	if err := UnmountRoots(m.cgroup[:len(m.cgroup)-1]); err != nil || !mounted("ptwo") {
		t.Errorf("a root has gone with another container, or with another namespace: %v", err)
	}
	if err := UnmountRoots(m.cgroup); err != nil || mounted("ptwo") {
		t.Errorf("a root is still mounted: %v", err)
	}
	remove("ptwo")
	start("ptwo")
	remove("ptwo")
}
