package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// cutOff keeps a node from reaching the server for some time, and gives its agent time to reconnect.
func (r *rack) cutOff(node string, d time.Duration, meanwhile func()) {
	m := r.machines[node]
	m.line.refused.Store(true)
	wait(d)
	meanwhile()
	m.line.refused.Store(false)
	wait(time.Minute)
}

func TestANodeThatReturnsKeepsItsTask(t *testing.T) {
	text := services("", `usual: scale: 0`, `patient: scale: 0`, `stored: scale: 0, volumes: ["/data"]`) + `jobs:
  stored: {service: stored}
  usual: {service: usual}
  patient: {service: patient, lostAfter: 1h}
`
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", text))
		for _, c := range []struct {
			name  api.ServiceName
			tries int
		}{{"usual", 2}, {"patient", 1}, {"stored", 1}} {
			j, err := r.RunJob(r.ctx, "shop", api.JobRequest{Name: api.JobName(c.name)})
			r.must(j, err)
			wait(35 * time.Second)
			first := r.newest("shop", c.name)
			r.cutOff(first.Node, 5*time.Minute, func() {
				if got := r.runningOf(c.name); len(got) != c.tries {
					r.t.Errorf("%s: %v run during the cut:\n%s", c.name, got, r.picture())
				}
			})
			got := r.runningOf(c.name)
			if !slices.Equal(got, []api.ProcessID{first.ID}) || r.newest("shop", c.name).ID != first.ID {
				r.t.Errorf("%s: %v run, want only %s:\n%s", c.name, got, first.ID, r.picture())
			}
		}
	})
}

// TestATaskDoesNotContinueAfterItsDatabaseWasStopped: the rack may have replaced the data that the task has written.
func TestATaskDoesNotContinueAfterItsDatabaseWasStopped(t *testing.T) {
	text := services("", `work: scale: 0, resources: [db]`) + `resources: {db: {type: postgres}}
jobs: {work: {service: work}}
`
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", text))
		db := r.newest("shop", "resource-db")
		r.must(r.UpdateNode(r.ctx, db.Node, client.NodeChange{Cordoned: new(true)}))
		r.must(r.RunJob(r.ctx, "shop", api.JobRequest{Name: "work"}))
		wait(35 * time.Second)
		r.must(r.UpdateNode(r.ctx, db.Node, client.NodeChange{Cordoned: new(false)}))
		first := r.newest("shop", "work")
		r.cutOff(first.Node, 5*time.Minute, func() {
			r.must(nil, r.StopProcess(r.ctx, "shop", db.ID))
			wait(time.Minute)
		})
		if got := r.runningOf("work"); len(got) != 1 || got[0] == first.ID {
			r.t.Errorf("%v run, want only the successor of %s:\n%s", got, first.ID, r.picture())
		}
	})
}

func TestANodeThatReturnsKeepsItsOneOff(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", services("", `work: scale: 0`)))
		r.must(r.Run(r.ctx, "shop", client.Run{Service: "work", Command: []string{"app"}, Detach: true}))
		wait(10 * time.Second)
		p := r.newest("shop", "work")
		r.cutOff(p.Node, 90*time.Second, func() {})
		r.expectContainer("after the cut", true, p)

		r.machines[p.Node].powerOff()
		r.await("loss", 3*time.Minute, func() bool { return r.newest("shop", "work").Status == "lost" })
	})
}

// TestAWrongPortIsAShortOutage: every process of the bubble listens on another port until it has started.
func TestAWrongPortIsAShortOutage(t *testing.T) {
	for name, c := range map[string]struct {
		keys, before, after string
		failsWithin         time.Duration // 0 if it succeeds
	}{
		"the old copy has stopped":     {`volumes: ["/data"]`, "1s", "9999s", 80 * time.Second},
		"a singleton":                  {`singleton: true`, "1s", "9999s", 80 * time.Second},
		"a slower start":               {`volumes: ["/data"]`, "1s", "45s", 0},
		"it has always started slowly": {`volumes: ["/data"]`, "100s", "200s", 0},
		"it asks for a grace period":   {`volumes: ["/data"], health: {grace: 240}`, "1s", "200s", 0},
		"it asks for a deadline":       {`volumes: ["/data"], deployment: {progressDeadline: 400}`, "1s", "200s", 0},
		"the old copy serves":          {`scale: 1`, "1s", "200s", 0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				succeeded(r, r.deploy("shop", services("", "web: port: 80, environment: [BOOT="+c.before+"], "+c.keys)))
				began := time.Now()
				d := r.set("shop", map[string]string{"BOOT": c.after})
				if c.failsWithin == 0 {
					succeeded(r, d)
				} else if d.Failure == nil || !strings.Contains(d.Failure.Reason, "listens only on tcp 0.0.0.0:9999") ||
					time.Since(began) > c.failsWithin || !r.newest("shop", "web").Ready {
					r.t.Errorf("%s after %s: %+v\n%s", d.Status, time.Since(began), d.Failure, r.picture())
				}
			})
		})
	}
}

// TestARollbackMayStartSlowly: the release that it replaces starts quickly, which says nothing about the older one.
func TestARollbackMayStartSlowly(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		slow := r.deploy("shop", services("", `web: port: 80, environment: [BOOT=100s], volumes: ["/data"]`))
		succeeded(r, slow)
		succeeded(r, r.set("shop", map[string]string{"BOOT": "1s"}))
		r.types("slipway rollback "+string(slow.Release)+" -a shop", "is live")
	})
}
