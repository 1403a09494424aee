package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/runtime"
)

// deployLively deploys copies of web that have a liveness check and take 8 seconds to start.
func (r *rack) deployLively(copies int) []api.ProcessInfo {
	text := strings.Replace(manifest(copies, "    liveness: {path: /}\n"), "- BOOT=", "- BOOT=8s", 1)
	succeeded(r, r.deploy("shop", text))
	wait(20 * time.Second)
	return r.processes("shop")
}

func (r *rack) hang(copies []api.ProcessInfo) {
	for _, p := range copies {
		r.machines[p.Node].hung.Store(p.ID, true)
	}
}

// stillRunning counts those of some copies whose containers run.
func (r *rack) stillRunning(copies []api.ProcessInfo) (n int) {
	for _, p := range copies {
		if c, _ := r.machines[p.Node].engine.Inspect(r.ctx, p.ID); c.State == runtime.ContainerRunning {
			n++
		}
	}
	return n
}

func TestHungCopiesAreReplacedInTurn(t *testing.T) {
	for _, count := range []int{1, 3} {
		inBubble(t, []string{"n1", "n2"}, func(r *rack) {
			old := r.deployLively(count)
			r.hang(old)
			r.await("successors", time.Minute, func() bool {
				fresh := 0
				for _, p := range r.processes("shop") {
					if p.Ready && !slices.ContainsFunc(old, func(o api.ProcessInfo) bool { return o.ID == p.ID }) {
						fresh++
					}
				}
				if r.stillRunning(old)+fresh < count-1 || count > 1 && len(r.machines["n1"].serving()) == 0 {
					t.Errorf("too many copies are out at once:\n%s", r.picture())
					return true
				}
				return fresh == count
			})
			why, err := r.Why(r.ctx, "shop", string(old[0].ID))
			told := ""
			for _, c := range why.Causes {
				told += c.Text + "\n"
			}
			if err != nil || !strings.Contains(told, "liveness check failed 3 times") {
				t.Errorf("why: %s%v", told, err)
			}
		})
	}
}

// TestCopiesOutlastASharedFault: while their database is down, successors fail too.
func TestCopiesOutlastASharedFault(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		old := r.deployLively(4)
		for _, c := range []struct{ seconds, left int }{{240, 3}, {120, 2}} {
			for range c.seconds / 4 {
				r.hang(r.processes("shop"))
				wait(4 * time.Second)
			}
			if r.stillRunning(old) != c.left || len(r.machines["n1"].serving()) != c.left {
				t.Errorf("want %d old copies that run and are routed:\n%s", c.left, r.picture())
			}
		}
		for _, m := range r.machines {
			m.hung.Clear()
		}
		r.await("recovery", 3*time.Minute, func() bool { return len(r.machines["n1"].serving()) == 4 })
		wait(10 * time.Second)
		if r.stillRunning(old) != 2 {
			t.Errorf("copies that recovered were replaced:\n%s", r.picture())
		}
	})
}

func TestAReleaseThatKeepsHangingRollsBack(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deployLively(2)
		text := manifest(2, "    liveness: {path: /, grace: 0}\n  slow: {image: app, deployment: {watch: 240}}\n")
		release := r.build("shop", text, api.BuildOptions{})
		d, err := r.Promote(r.ctx, "shop", string(release))
		r.must(nil, err)
		for range 30 {
			wait(4 * time.Second)
			r.hang(slices.DeleteFunc(r.processes("shop"), func(p api.ProcessInfo) bool { return p.Release != release || !p.Ready }))
		}
		if d := r.end("shop", d.ID); d.Status != api.DeployFailed || !strings.Contains(d.Failure.Reason, "liveness check") {
			t.Errorf("the deployment is %s: %+v", d.Status, d.Failure)
		}
	})
}
