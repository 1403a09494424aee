package rack

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

// TestAppsOfOthers deploys open-source services that nobody wrote for this rack: their source
// comes from the module proxy, and is built in the rack.
func TestAppsOfOthers(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox", "golang")
	go r.favourBuilds()
	t.Run("httpbin", func(t *testing.T) { r.on(t).echoes() })
	t.Run("queue", func(t *testing.T) { r.on(t).queues() })
}

// favourBuilds gives the builds of the rack as much of the processors as a few programs have, until the test ends. By
// default they get what is left, and while other tests run, that is nearly nothing.
func (r *rack) favourBuilds() {
	for r.T.Context().Err() == nil {
		for _, group := range []string{"-build", "-build-engine"} { // there while the build engine runs
			file := "/sys/fs/cgroup/cpu/slipway-" + filepath.Base(r.run("")) + group + "/cpu.shares"
			if _, err := os.Stat(file); err == nil {
				_ = os.WriteFile(file, []byte("4096"), 0o644)
			}
		}
		time.Sleep(time.Second) // polls
	}
}

// echoes deploys a service that tells a request what it looks like.
func (r *rack) echoes() {
	r.Must("deploy", "../../examples/httpbin", "-a", "httpbin")
	base := fmt.Sprintf("https://web.httpbin.localhost:%d", r.HTTPS)
	contains(r.T, "get", fetch(base+"/get?colour=blue"), "200 ", `"colour"`, `"blue"`, "X-Forwarded-Proto", `"https"`)
	contains(r.T, "a status", fetch(base+"/status/418"), "418 ")
	if got := fetch(base + "/stream/5"); strings.Count(got, "\n") != 5 {
		r.T.Errorf("a stream of 5 lines: %s", got)
	}
	if got := fetch(base + "/bytes/100000"); len(got) != len("200 ")+100000 {
		r.T.Errorf("100000 bytes came as %d", len(got)-len("200 "))
	}
}

// queues deploys a queue with a web interface and a worker.
func (r *rack) queues() {
	r.Must("deploy", "../../examples/queue", "-a", "queue")
	r.Await("worker that waits for jobs", 30*time.Second, func() (string, bool) {
		stats := fetch(fmt.Sprintf("https://queue.queue.localhost:%d/stats?format=json&topic=jobs", r.HTTPS))
		return stats + "\n" + r.Must("ps", "--all", "-a", "queue"), strings.Contains(stats, `"channel_name":"worker"`)
	})
	r.publish("first-job")
	r.worked("first-job")
	contains(r.T, "the web interface", fetch(fmt.Sprintf("https://web.queue.localhost:%d/api/topics", r.HTTPS)), "200 ", "jobs")

	// What was not worked off yet is in a volume, and outlives the process that has it.
	r.Must("scale", "worker", "--count", "0", "-a", "queue")
	r.Await("end of the worker", 30*time.Second, func() (string, bool) {
		out := r.Must("ps", "-s", "worker", "-a", "queue", "--json")
		return out, strings.TrimSpace(out) == "[]"
	})
	r.publish("second-job")
	old := document[[]struct{ ID string }](r, "ps", "-s", "queue", "-a", "queue", "--json")[0].ID
	r.Must("restart", "queue", "-a", "queue")
	r.Await("another process of the queue", 40*time.Second, func() (string, bool) {
		out := r.Must("ps", "-s", "queue", "-a", "queue", "--json")
		return out, !strings.Contains(out, old) && strings.Contains(out, `"ready": true`)
	})
	r.Must("scale", "worker", "--count", "1", "-a", "queue")
	r.worked("second-job")
}

func (r *rack) publish(job string) {
	r.T.Helper()
	client := r.client()
	defer client.CloseIdleConnections()
	resp, err := client.Post(fmt.Sprintf("https://queue.queue.localhost:%d/pub?topic=jobs", r.HTTPS), "", strings.NewReader(job))
	if err != nil {
		r.T.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 {
		r.T.Fatalf("publish: %s", resp.Status)
	}
}

// worked waits until the worker has told of a job.
func (r *rack) worked(job string) {
	r.T.Helper()
	r.Await("work on "+job, 40*time.Second, func() (string, bool) {
		out := r.Must("logs", "-s", "worker", "--no-follow", "--since", "10m", "-a", "queue")
		return out, strings.Contains(out, " "+job+"\n")
	})
}
