package containerd

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

func TestWhoseMemoryRanOut(t *testing.T) {
	v1 := func(used, peak, kills int) cgroup {
		return cgroup{root: tree(t, map[string]string{
			"memory/memory.limit_in_bytes":     fmt.Sprint(100 << 20),
			"memory/memory.usage_in_bytes":     fmt.Sprint(used << 20),
			"memory/memory.max_usage_in_bytes": fmt.Sprint(peak << 20),
			"memory/memory.oom_control":        fmt.Sprint("oom_kill_disable 0\noom_kill ", kills),
		})}
	}
	v2 := func(events string) cgroup {
		return cgroup{root: tree(t, map[string]string{"memory.events": events}), unified: true}
	}
	for name, c := range map[string]struct {
		cgroup
		want oomCause
	}{
		"v1, about to be killed":      {v1(100, 100, 0), limitOOM},
		"v1, killed at its limit":     {v1(3, 100, 1), limitOOM},
		"v1, killed below its limit":  {v1(3, 60, 1), nodeOOM},
		"v1, a neighbour was killed":  {v1(40, 100, 0), noOOM},
		"v2, killed at its limit":     {v2("max 9\noom 1\noom_kill 1\n"), limitOOM},
		"v2, only its cache was full": {v2("max 9\noom 0\noom_kill 1\n"), nodeOOM},
	} {
		if got := new(oomRecord).notified(c.cgroup); got != c.want {
			t.Errorf("%s: cause %d, want %d", name, got, c.want)
		}
	}
}

func TestLimitGrowth(t *testing.T) {
	root := tree(t, map[string]string{
		"memory.current": "900", "memory.stat": "anon 500\nactive_file 100\ninactive_file 150\nslab_reclaimable 50\n",
		"memory/memory.usage_in_bytes": "900", "memory/memory.stat": "total_active_file 100\ntotal_inactive_file 200\n",
	})
	for file, none := range map[string]string{"memory.max": "max", "memory.limit_in_bytes": "-1"} {
		g := cgroup{root: root, unified: none == "max"}
		for more, want := range map[api.Bytes]string{40: "640", 0: none} {
			if err := g.limitGrowth(more); err != nil || g.text("memory", file) != want {
				t.Errorf("%s is %q, want %s: %v", file, g.text("memory", file), want, err)
			}
		}
	}
}

// TestContainersGiveWayByTheirScores: when the memory around them runs out, the kernel kills a small container with a
// high score before the large one that grows. Neither that kill nor an eviction is blamed on a container's limit.
func TestContainersGiveWayByTheirScores(t *testing.T) {
	need.Rack(t)
	m := newMachine(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	image := runtimetest.Image{}
	image.Cmd = []string{"/guest", "wait"}
	ref := m.push(t, image)
	_, err := m.engine.Pull(t.Context(), ref, nil)
	must(err)
	for id, score := range map[api.ProcessID]int{"pdatabase": 0, "ptask": 1000, "padopted": 0, "pevicted": 0} {
		spec := runtime.Spec{ID: id, Image: ref, OOMScore: score, Limits: runtime.Limits{Memory: api.GiB}}
		must(m.engine.Create(t.Context(), spec))
		defer func() { must(m.engine.Remove(t.Context(), id)) }()
		_, err := m.engine.Start(t.Context(), id)
		must(err)
	}
	m.engine.SetOOMScore("padopted", 1000)
	script := "for i in $(seq 300); do grep -qx 1000 /proc/$$/oom_score_adj && exit; sleep 0.1; done; exit 1"
	code, err := m.engine.Exec(t.Context(), "padopted", runtime.ExecSpec{Args: []string{"/bin/sh", "-c", script}})
	if code != 0 || err != nil {
		t.Errorf("an exec lacks the new score: exit code %d, %v", code, err)
	}
	must(m.engine.Evict("pevicted"))

	must(m.engine.LimitGrowth(90 * api.MiB))
	// The file keeps the process below half of the memory. One that has nearly all of it would be killed first.
	script = "dd if=/dev/zero of=/dev/shm/data bs=1M count=48 && exec /guest hog"
	_, err = m.engine.Exec(t.Context(), "pdatabase", runtime.ExecSpec{Args: []string{"/bin/sh", "-c", script}})
	must(err)
	for _, id := range []api.ProcessID{"ptask", "padopted", "pevicted"} {
		await.For(t, "kill of "+string(id), time.Minute, func() (string, bool) {
			c, err := m.engine.Inspect(t.Context(), id)
			return fmt.Sprintf("%+v, %v", c, err), c.NodeOOM && !c.OOM
		})
	}
	if c, err := m.engine.Inspect(t.Context(), "pdatabase"); err != nil || c.State != runtime.ContainerRunning {
		t.Errorf("the container with the lowest score: %+v, %v", c, err)
	}
}
