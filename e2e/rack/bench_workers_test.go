package rack

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"slipway/e2e/bench"
)

// withWorker is an app whose worker needs JOB seconds to stop. It has no health check, like most workers.
const withWorker = webAlone + `  worker:
    image: busybox
    command: [sh, -c, 'trap "sleep \$JOB; exit" TERM; sleep 1000000 & wait']
    termination: {grace: 800}
`

const webAlone = `environment: [VERSION=0, JOB=0]
services:
  web: {image: busybox, port: 3000, health: /sh, command: httpd -f -p 3000 -h /bin}
`

// TestBenchWorkers measures what a worker adds to a rollback and to a deployment. The rows go to the file in
// SLIPWAY_BENCH_WORKERS.
func TestBenchWorkers(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_WORKERS")
	r := start(t)
	r.BaseImages("busybox")
	timed := func(args ...string) time.Duration {
		began := time.Now()
		r.Must(args...)
		return time.Since(began)
	}
	for app, manifest := range map[string]string{"alone": webAlone, "both": withWorker} {
		src := t.TempDir()
		writeFile(t, filepath.Join(src, "slipway.yml"), manifest)
		r.Must("deploy", src, "-a", app)
		r.Must("env", "set", "VERSION=1", "--promote", "-a", app)
	}
	var alone, both []time.Duration
	for range 5 {
		alone, both = append(alone, timed("rollback", "-a", "alone")), append(both, timed("rollback", "-a", "both"))
	}
	rows.Add("rollback_with_worker", bench.Median(both).Seconds(), "s", "web alone", bench.Median(alone).Seconds(),
		"by CLI, medians of 5 in turns; goal 2")

	idle := timed("env", "set", "JOB=720", "--promote", "-a", "both")
	began, outcome := time.Now(), "it succeeds"
	if err := r.CLI(t.Context(), "env", "set", "JOB=1", "--promote", "-a", "both").Run(); err != nil {
		outcome = fmt.Sprint("it FAILS with ", err)
	}
	rows.Add("deploy_with_busy_worker", time.Since(began).Seconds(), "s", "an idle worker", idle.Seconds(),
		"new variables while the old worker has a job of 12 minutes, once; "+outcome)
}
