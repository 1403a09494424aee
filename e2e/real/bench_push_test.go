package real

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/rig"
)

// pushTimes are medians, in seconds.
type pushTimes struct {
	pushed float64 // from the end of git push until the commit is live
	hooked float64 // from the arrival of the webhook until then
	typed  float64 // of slipway deploy
}

// TestBenchPush compares the times from a push, and from `slipway deploy`, until a commit is live. By default, Gitea
// passes a push through two queues on disk, and looks into an idle one only every few seconds.
func TestBenchPush(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_PUSH")
	t.Run("default", func(t *testing.T) {
		got := timePushes(t)
		report.Add("push to live", got.pushed, "s", "slipway deploy", got.typed,
			"from the end of git push to Gitea with its default settings; the goal is at most 1 s more")
		report.Add("webhook to live", got.hooked, "s", "slipway deploy", got.typed,
			"the rack's part of that; the rest is the time until Gitea sends its webhook")
	})
	t.Run("channel", func(t *testing.T) {
		got := timePushes(t, "[queue]", "TYPE = channel")
		report.Add("push to live, Gitea's queues in memory", got.pushed, "s", "slipway deploy", got.typed,
			"the same with TYPE = channel in the section [queue] of Gitea")
	})
}

func timePushes(t *testing.T, settings ...string) pushTimes {
	f := startForge(t, rig.Config{Place: rig.InOneProcess}, settings...)
	f.addHost("1h")
	c := f.newRepository("speed")
	c.Must("apps", "create", "typed")
	first := c.begin()
	c.Must("git", "connect", "ann/speed", "-a", "speed")
	c.awaitRun("speed", "speed", first, api.RunLive)
	c.Must("deploy", c.dir, "-a", "typed")
	var pushed, hooked, typed []float64
	for i := range 5 {
		commit := c.commit(fmt.Sprint("pushed ", i))
		f.pushed.Store(nil)
		c.push("main")
		began := time.Now()
		run := c.awaitRun("speed", "speed", commit, api.RunLive)
		live := time.Now()
		build, err := c.Build(t.Context(), "speed", string(run.Build))
		must(t, err)
		hook := *cmp.Or(f.pushed.Load(), &live)
		if pushed = append(pushed, live.Sub(began).Seconds()); hook.Before(run.Created) { // or another webhook was faster
			hooked = append(hooked, live.Sub(hook).Seconds())
		}
		c.commit(fmt.Sprint("typed ", i)) // the same commit would find its build in the cache
		start := time.Now()
		c.Must("deploy", c.dir, "-a", "typed")
		typed = append(typed, time.Since(start).Seconds())
		t.Logf("until the webhook %s, asking Gitea %s, fetching %s, building and deploying %s; slipway deploy %.3fs",
			hook.Sub(began), run.Created.Sub(hook), build.Created.Sub(run.Created), live.Sub(build.Created), typed[i])
	}
	if len(hooked) == 0 {
		t.Fatal("no run began with the webhook of its push")
	}
	return pushTimes{bench.Median(pushed), bench.Median(hooked), bench.Median(typed)}
}
