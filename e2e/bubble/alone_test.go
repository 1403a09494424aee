package bubble

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/lease"
	"slipway/runtime"
)

// expectContainer fails the test unless the engine of a process's node says that it runs, or that it does not.
func (r *rack) expectContainer(when string, runs bool, all ...api.ProcessInfo) {
	r.t.Helper()
	for _, p := range all {
		c, _ := r.machines[p.Node].engine.Inspect(r.ctx, p.ID) // it may be gone
		if (c.State == runtime.ContainerRunning) != runs {
			r.t.Errorf("%s: the container of %s %s is %q", when, p.Service, p.ID, c.State)
		}
	}
}

func (r *rack) killContainers(all ...api.ProcessInfo) {
	r.t.Helper()
	for _, p := range all {
		r.must(nil, r.machines[p.Node].engine.Signal(r.ctx, p.ID, syscall.SIGKILL))
	}
}

// expectKept fails the test unless some copies are ready, and have no successors.
func (r *rack) expectKept(all ...api.ProcessInfo) {
	r.t.Helper()
	for _, p := range all {
		if now := r.newest("shop", p.Service); now.ID != p.ID || !now.Ready {
			r.t.Errorf("%s %s was not kept:\n%s", p.Service, p.ID, r.picture())
		}
	}
}

func TestCrashedCopiesRestartWithoutALeader(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		m := r.machines["n1"]
		all := []api.ProcessInfo{r.newest("shop", "web"), r.newest("shop", "uploads"), r.newest("shop", "resource-usual")}

		go m.line.pause(4500 * time.Millisecond)
		wait(time.Millisecond)
		r.killContainers(all...)
		wait(4 * time.Second)
		r.expectContainer("while the session seems open", true, all...)
		wait(10 * time.Second)
		r.expectKept(all...)

		r.stopServer()
		m.stop()
		m.startAgent()
		r.killContainers(all...)
		wait(2 * time.Minute)
		r.expectContainer("without a server, under a new agent", true, all...)
		r.startServer()
		wait(10 * time.Second)
		r.expectKept(all...)

		r.killContainers(all[0])
		r.await("successor", 2*time.Second, func() bool { return r.newest("shop", "web").ID != all[0].ID })
	})
}

func TestStatelessCopiesReturnAfterARebootWithoutALeader(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		m, web := r.machines["n1"], r.newest("shop", "web")
		for _, how := range []string{"power cut", "shutdown"} {
			stateful := []api.ProcessInfo{r.newest("shop", "uploads"), r.newest("shop", "resource-usual")}
			r.stopServer()
			if how == "shutdown" {
				m.leaderless.Store(true)
				m.agent.ShutDown(r.ctx)
				r.expectContainer("before the reboot", false, web)
			}
			m.powerCycle(time.Second)
			wait(10 * time.Second)
			r.expectContainer(how, true, web)
			r.expectContainer(how, false, stateful...)
			r.startServer()
			wait(20 * time.Second)
			r.expectKept(web, r.newest("shop", "uploads"), r.newest("shop", "resource-usual"))
		}
	})
}

func TestExclusiveProcessesEndWithTheirLease(t *testing.T) {
	text := services("", `one: singleton: true, variables: {MODE: deaf}, termination: {grace: 300}`,
		`free: singleton: true, lease: false`, `strict: scale: 0`, `lax: scale: 0`) + `timers:
  strict: {schedule: '1 * * * *', command: [work], service: strict, concurrency: forbid}
  lax: {schedule: '1 * * * *', command: [work], service: lax, concurrency: forbid, lease: false}
`
	for _, nodes := range [][]string{{"n1"}, {"n1", "n2"}} {
		inBubble(t, nodes, func(r *rack) {
			succeeded(r, r.deploy("shop", text))
			wait(3 * time.Minute)
			exclusive := []api.ProcessInfo{r.newest("shop", "one"), r.newest("shop", "strict")}
			others := []api.ProcessInfo{r.newest("shop", "free"), r.newest("shop", "lax")}
			r.stopServer()
			wait(40 * time.Second)
			r.startServer()
			wait(2 * time.Minute)
			r.expectContainer("after a short outage", true, exclusive...)

			r.stopServer()
			wait(lease.Duration / 2)
			for _, m := range r.machines { // a new agent gets no new lease
				m.stop()
				m.startAgent()
			}
			wait(lease.Duration/2 + lease.Grace + time.Millisecond)
			r.expectContainer("after the lease", len(nodes) == 1, exclusive...)
			r.expectContainer("after the lease", true, others...)
			r.startServer()
			wait(30 * time.Second)
			r.expectKept(r.newest("shop", "one"))
			list, err := r.Processes(r.ctx, client.ProcessFilter{App: "shop", All: true})
			told := slices.ContainsFunc(list, func(p api.ProcessInfo) bool {
				return p.ID == exclusive[0].ID && p.Status == "lost" && strings.Contains(p.Message, "lease")
			})
			if err != nil || told != (len(nodes) > 1) {
				r.t.Errorf("with %d nodes: %v\n%s", len(nodes), err, r.picture())
			}
		})
	}
}

// TestRemovingANodeWaitsForItsLeases: the operator cannot tell a dead node from one that is cut off, either.
func TestRemovingANodeWaitsForItsLeases(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", services("", "one: singleton: true")))
		node := r.newest("shop", "one").Node
		r.machines[node].powerOff()
		wait(20 * time.Second)
		says(r.t, r.RemoveNode(r.ctx, node), "may still be running shop/one")
		wait(lease.Wait)
		r.must(nil, r.RemoveNode(r.ctx, node))
	})
}
