package small

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"slipway/agent/memory"
	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// TestWhoIsKilledForMemory runs a small server out of memory twice: once with the agent there to choose, and once so
// that the kernel has to.
func TestWhoIsKilledForMemory(t *testing.T) {
	need.Long(t)
	need.Containers(t)
	m := newMachine(t, programs.OfRacks(t))
	m.pushImages()
	shop := &app{name: "shop", database: true}
	m.Must("deploy", m.source(shop, "image: "+appImage), "-a", shop.name)
	check(t, m.expect(shop, "/delay", "1"))
	vip := m.deploySmall("vip", "\n    scale: {count: 1, memory: 700}")
	filler := m.deploySmall("filler", "")
	leaky := m.deploySmall("leaky", "")
	backup := m.backUp(shop)
	check(t, m.expect(vip, "/hold/650", ""))
	check(t, m.expect(filler, "/hold/150", ""))
	m.leaveAvailable(400)

	m.leakBesideARestore(shop, leaky, backup)
	m.expectKilled("leaky")

	// A restarted agent sets the scores of the running containers, and keeps them running.
	node := m.Rack.Nodes()[0]
	m.Must("exec", "web", "-a", vip.name, "--", "sh", "-c", "echo 1000 >/proc/1/oom_score_adj")
	node.Stop()
	check(t, node.Start())
	m.Settle()
	m.Await("answer of the restarted leak", 2*time.Minute, func() (string, bool) {
		_, err := m.get(leaky, "/")
		return fmt.Sprint(err), err == nil
	})

	// The agent is too late for a neighbor that grows at full speed, so only its limit and its scores are in force.
	m.leaveAvailable(250)
	time.Sleep(3 * time.Second) // until the agent has adjusted the limit
	check(t, node.Signal(syscall.SIGSTOP))
	var requests sync.WaitGroup
	for range 2 {
		requests.Go(func() { _, _ = m.get(filler, "/hold/160") }) // fails when the app is killed
	}
	requests.Wait()
	check(t, node.Signal(syscall.SIGCONT))
	m.expectKilled("filler", "leaky")
}

// deploySmall deploys an app without a database, with further lines for its service.
func (m *machine) deploySmall(name, lines string) *app {
	a := &app{name: name}
	m.Must("deploy", m.source(a, "image: "+appImage+lines), "-a", name)
	return a
}

// leaveAvailable takes memory outside the containers until at most that many MiB are left.
func (m *machine) leaveAvailable(mib int) {
	level, err := memory.Measure(os.DirFS(fmt.Sprintf("/proc/%d/root", m.Rack.Nodes()[0].PID())))
	check(m.T, err)
	excess := int(level.Available/api.MiB) - mib
	m.T.Logf("%d MiB are available", mib+excess)
	if excess <= 0 {
		return
	}
	dir, err := os.MkdirTemp(m.Dir, "ballast")
	check(m.T, err)
	run(m.T, m.host.Command(m.T.Context(), "mount", "-t", "tmpfs", "ballast", dir))
	run(m.T, m.host.Command(m.T.Context(), "fallocate", "-l", fmt.Sprint(excess, "M"), filepath.Join(dir, "file")))
}

// leakBesideARestore lets an app leak in many small processes while another app runs a restore and a one-off.
func (m *machine) leakBesideARestore(shop, leaky *app, backup api.BackupID) {
	var work sync.WaitGroup
	defer work.Wait()
	start := func(args ...string) {
		work.Go(func() {
			if out, code := m.Slipway(append([]string{"-a", shop.name}, args...)...); code != 0 {
				m.T.Errorf("%q ended with code %d:\n%s", args, code, out)
			}
		})
	}
	awaitRun := func(matches func(api.ProcessInfo) bool) {
		m.Await("a running one-off or restore", time.Minute, func() (string, bool) {
			all, err := m.Processes(m.T.Context(), client.ProcessFilter{App: api.AppName(shop.name)})
			return fmt.Sprint(all, err), slices.ContainsFunc(all, func(p api.ProcessInfo) bool {
				return p.Kind == api.KindRun && !p.Started.IsZero() && p.Ended.IsZero() && matches(p)
			})
		})
	}
	start("run", "web", "--", "/app", "20")
	awaitRun(func(p api.ProcessInfo) bool { return p.Service == "web" })
	check(m.T, m.expect(leaky, "/hold/200", ""))
	start("resources", "restore", "database", string(backup), "--yes", "--no-backup")
	restoring := func(p api.ProcessInfo) bool { return p.Service != "web" }
	awaitRun(restoring)
	const leak = "for i in $(seq 28); do (dd if=/dev/zero bs=10M count=1 | sleep 60) & sleep 0.1; done; wait"
	m.Slipway("exec", "web", "-a", leaky.name, "--", "sh", "-c", leak) // ends when the app is killed
	awaitRun(restoring)                                                // otherwise the restore was never at risk
}

// expectKilled checks which apps have lost a process because the node ran out of memory.
func (m *machine) expectKilled(want ...string) {
	m.T.Helper()
	m.Await(fmt.Sprintf("kills in exactly %q", want), time.Minute, func() (string, bool) {
		var killed []string
		for _, name := range []string{"filler", "leaky", "shop", "vip"} {
			all, err := m.Processes(m.T.Context(), client.ProcessFilter{App: api.AppName(name), All: true})
			check(m.T, err)
			if slices.ContainsFunc(all, func(p api.ProcessInfo) bool {
				return strings.Contains(p.Message, "its node ran out of memory")
			}) {
				killed = append(killed, name)
			}
		}
		return fmt.Sprint(killed), slices.Equal(killed, want)
	})
}
