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

// TestBenchPush compares the times from a push, and from `slipway deploy`, until a commit is live.
func TestBenchPush(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_PUSH")
	*all, *giteaDir = true, cmp.Or(*giteaDir, "../../bin/tools/gitea")
	f := startForge(t, rig.Config{Place: rig.InOneProcess})
	f.addHost("1h")
	c := f.newRepository("speed")
	c.Must("apps", "create", "typed")
	c.begin()
	c.Must("git", "connect", "ann/speed", "-a", "speed")
	var pushed, hooked, typed []float64
	for i := range 6 {
		commit := c.commit(fmt.Sprint("pushed ", i))
		c.push("main")
		began := time.Now()
		c.awaitRun("speed", "speed", commit, api.RunLive)
		pushed = append(pushed, time.Since(began).Seconds())
		hooked = append(hooked, time.Since(*cmp.Or(f.pushed.Load(), &began)).Seconds())
		c.commit(fmt.Sprint("typed ", i)) // the same commit would find its build in the cache
		began = time.Now()
		c.Must("deploy", c.dir, "-a", "typed")
		typed = append(typed, time.Since(began).Seconds())
	}
	report.Add("push to live", bench.Median(pushed[1:]), "s", "slipway deploy", bench.Median(typed[1:]),
		"from the end of git push to Gitea; the goal is at most 1 s more")
	report.Add("webhook to live", bench.Median(hooked[1:]), "s", "slipway deploy", bench.Median(typed[1:]),
		"the same, without the time that Gitea takes to send its webhook")
}
