package rack

import (
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/e2e/bench"
)

var benchTasks = flag.Int("tasks", 500, "the tasks of TestBenchTasks")

// TestBenchTasks measures tasks that end at once. The row goes to the file in SLIPWAY_BENCH_TASKS.
func TestBenchTasks(t *testing.T) {
	const atOnce = 8
	rows := bench.To(t, "SLIPWAY_BENCH_TASKS")
	r := start(t)
	r.Must("deploy", r.Source("batch", "jobs:\n  work: {build: ., command: [exit, '0'], cpu: 50, memory: 64}\n"), "-a", "batch")
	r.Must("jobs", "run", "work", "-a", "batch") // unpacks the image
	socket, namespace := engineOf(t, r)
	removed := func() {
		r.Await("no containers", time.Minute, func() (string, bool) {
			left := ctr(t, socket, "-n", namespace, "containers", "ls", "-q")
			return left, left == ""
		})
	}
	removed()
	began := time.Now()
	r.Must("jobs", "run", "work", "-a", "batch", "--tasks", fmt.Sprint(*benchTasks), "--parallel", fmt.Sprint(atOnce))
	ended := time.Since(began)
	removed() // a node removes containers later, and ctr at once
	ours := time.Since(began)

	image := strings.Fields(ctr(t, socket, "-n", namespace, "images", "ls", "-q"))[0]
	var group errgroup.Group
	group.SetLimit(atOnce)
	began = time.Now()
	for i := range *benchTasks {
		group.Go(func() error {
			out, err := exec.Command("ctr", "-a", socket, "-n", namespace, "run", "--rm", "--seccomp", "--cpu-shares", "51",
				"--memory-limit", fmt.Sprint(64<<20), image, fmt.Sprint("floor", i), "/testapp", "exit", "0").CombinedOutput()
			if err != nil {
				return fmt.Errorf("ctr run: %w: %s", err, out)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	rows.Add("job_tasks_s", ours.Seconds(), "s", "ctr run --rm", time.Since(began).Seconds(), fmt.Sprintf(
		"%d tasks that end at once, %d at a time, until all are removed (the job ended after %.1f s); "+
			"those of ctr have no network and no log; limit 1.15 times", *benchTasks, atOnce, ended.Seconds()))
}
