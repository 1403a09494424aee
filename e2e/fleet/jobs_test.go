package fleet

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/rig"
)

var (
	jobTasks = flag.Int("job-tasks", 1_000_000, "the tasks of TestBenchJobs")
	jobNodes = flag.Int("job-nodes", 5000, "its nodes")
)

// TestBenchJobs measures a job whose tasks end at once, and a deployment beside it. The rows go to the file in
// SLIPWAY_BENCH_JOBS.
func TestBenchJobs(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_JOBS")
	r := start(t, 4*benchLimit)
	f := r.fleet(Config{Nodes: *jobNodes, Capacity: roomy})
	const web = "services:\n  s:\n    image: fleet/worker:1\n    scale: {count: 10, cpu: 10, memory: 16}\n    variables: {N: '%d'}\n" +
		"    deployment: {watch: 1}\n"
	n := 0
	deploy := func() time.Duration {
		n++
		took := r.deployed("web", fmt.Sprintf(web, n))
		t.Log("a deployment took", took)
		return took
	}
	for _, app := range []api.AppName{"web", "batch"} {
		if _, err := r.CreateApp(r.ctx, app); err != nil {
			t.Fatal(err)
		}
	}
	r.deployed("batch", "jobs:\n  work: {image: fleet/worker:1, cpu: 1000, memory: 64}\n")
	usual := max(deploy(), deploy(), deploy())
	before, _ := r.peakMemory()
	busy, own := r.busy(), processorTime(os.Getpid())
	t.Log("the job begins")
	began := time.Now()
	j, err := r.RunJob(r.ctx, "batch", api.JobRequest{Name: "work", Tasks: *jobTasks})
	submitted := time.Since(began)
	if err != nil {
		t.Fatal(err)
	}
	beside := max(deploy(), deploy(), deploy())
	deployed := time.Now()
	if j, err = r.WaitJob(r.ctx, "batch", j.ID, nil); err != nil || j.Status != api.JobSucceeded {
		t.Fatalf("%+v, %v", j, err)
	}
	each := func(all time.Duration) time.Duration { return all / time.Duration(*jobTasks) }
	t.Logf("CPU time for each task: %s of the three servers, %s of the nodes; %s", each(r.busy()-busy),
		each(processorTime(os.Getpid())-own), f.Broken())
	peak, err := r.peakMemory()
	if err != nil {
		t.Fatal(err)
	}
	size := fmt.Sprintf("%d tasks on %d simulated nodes", *jobTasks, *jobNodes)
	rows.Add("job_submit_ms", submitted.Seconds()*1000, "ms", "limit", 100, size)
	rows.Add("job_tasks_per_s", float64(*jobTasks)/j.Ended.Sub(j.Created).Seconds(), "1/s", "goal", 20_000, size)
	rows.Add("job_server_mb", float64(peak/api.MiB), "MB", "before the job", float64(before/api.MiB), size+"; peak of a server")
	rows.Add("job_deploy_beside_s", beside.Seconds(), "s", "without the job", usual.Seconds(),
		fmt.Sprintf("10 copies; slowest of 3; limit 2 times; the job outlasted them: %t", j.Ended.After(deployed)))
}

// deployed builds a manifest, and returns how long its deployment takes.
func (r *rack) deployed(app api.AppName, manifest string) time.Duration {
	r.T.Helper()
	registry, err := r.Registry()
	if err == nil {
		err = pushNothing(r.ctx, registry, app)
	}
	if err != nil {
		r.T.Fatal(err)
	}
	release, err := rig.BuildAgain(r.ctx, r.Client, app, manifest)
	if err != nil {
		r.T.Fatal(err)
	}
	d, err := r.Promote(r.ctx, app, string(release))
	if err != nil {
		r.T.Fatal(err)
	}
	r.Await("deployment", benchLimit, func() (string, bool) {
		d, err = r.Deployment(r.ctx, app, string(d.ID))
		return fmt.Sprint(d.Status, d.Cause, err), err == nil && d.Status == api.DeploySucceeded
	})
	return d.Ended.Sub(d.Created)
}
