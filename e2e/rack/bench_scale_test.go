package rack

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/bench"
)

// TestBenchScale measures how fast copies follow the load. The rows go to the file in SLIPWAY_BENCH_SCALE.
func TestBenchScale(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_SCALE")
	r := start(t)
	r.scale = "      min: 0\n      idle: 30s\n      cpu: 50\n      memory: 64\n"
	src, apps := r.source("sleepy", 1, ""), []string{"badger", "dormouse", "hedgehog", "marmot", "squirrel"}
	for _, app := range apps {
		r.Must("deploy", src, "-a", app)
	}
	floor := startFloor(t, r)
	r.Await("end of the last copies", 3*time.Minute, func() (string, bool) {
		out := ""
		for _, app := range apps {
			out += ids(r.live(app))
		}
		return out, out == ""
	})
	var wakes []time.Duration
	for _, app := range apps {
		began := time.Now()
		if got := r.get(app); !strings.HasPrefix(got, "one ") {
			t.Fatalf("the first request after a sleep: %s", got)
		}
		wakes = append(wakes, time.Since(began))
	}
	rows.Add("wake_over_start", bench.Median(wakes).Seconds(), "s", "ctr run until it answers", floor.Seconds(),
		"first request to a service without a copy, until its answer; median of 5 services; limit 1.5 times")

	r.scale = "      min: 1\n      max: 5\n      cpu: 50\n      memory: 64\n      targets:\n        requests: 60\n"
	r.Must("deploy", r.source("busy", 1, ""), "-a", "busy")
	time.Sleep(30 * time.Second) // its copy counts when it has been ready for a while
	began := time.Now()
	r.Await("second copy", 2*time.Minute, func() (string, bool) {
		for range 10 {
			r.get("busy")
		}
		return "", len(r.live("busy")) > 1
	})
	rows.Add("load_to_copy_s", time.Since(began).Seconds(), "s", "two intervals of 10 s, and a start", 20+floor.Seconds(),
		"from the first of many requests until there is a second copy")
	crowded(r, rows)
}

// crowded measures what a node costs that runs 200 processes which do nothing: measuring them, above all.
func crowded(r *rack, rows *bench.Report) {
	r.BaseImages("busybox")
	const span, most = 20 * time.Second, 200
	pid, used, memory := r.node.PID(), [2]float64{}, [2]float64{}
	for i, count := range []int{0, most} {
		src := r.T.TempDir()
		writeFile(r.T, filepath.Join(src, "slipway.yml"), fmt.Sprintf(
			"services:\n  idle: {image: busybox, command: sleep 100000, deployment: {watch: 2}, scale: {count: %d, cpu: 1, memory: 4}}\n", count))
		r.Must("deploy", src, "-a", "crowd")
		time.Sleep(span / 2) // until the starts are over
		before := cpuTime(pid)
		time.Sleep(span) // what is measured
		used[i], memory[i] = 100*(cpuTime(pid)-before).Seconds()/span.Seconds(), memoryOf(pid, "RssAnon:")
	}
	rows.Add("idle_200_cpu_percent", used[1]-used[0], "%", "limit", 0.5,
		"of one core, by slipwayd dev, for 200 processes that do nothing; 20 s, less what it takes without them")
	rows.Add("idle_200_mb", memory[1]-memory[0], "MB", "limit", 20, "memory of slipwayd dev for them")
}
