package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/internal/lease"
)

// TestNodesWithoutServers cuts the only server off. On one node, a copy crashes and the power fails. On the other, a
// singleton runs while the agent is dead and containerd hangs.
func TestNodesWithoutServers(t *testing.T) {
	need.Long(t)
	r := start(t, "", 1, 2)
	r.Must("deploy", r.Source("shop", `services:
  web: {build: ., port: 8000, health: {path: /check, interval: 1}, scale: {count: 2, cpu: 50, memory: 32}}
  one: {build: ., port: 8000, health: /check, internal: true, singleton: true, scale: {count: 1, cpu: 50, memory: 32}}
`), "-a", "shop")
	list, err := r.Processes(t.Context(), client.ProcessFilter{App: "shop"})
	r.must(err)
	one := list[slices.IndexFunc(list, func(p api.ProcessInfo) bool { return p.Service == "one" })]
	web := list[slices.IndexFunc(list, func(p api.ProcessInfo) bool { return p.Node != one.Node })]
	holder, other := r.Nodes()[0], r.Nodes()[1]
	if holder.Name() != one.Node {
		holder, other = other, holder
	}
	slipwayd := filepath.Join(holder.Bin(), "slipwayd")
	r.must(holder.Host.Command(t.Context(), slipwayd, "stand-in", "--dir", holder.Data).Run())
	holder.Stop()
	time.Sleep(lease.Duration + lease.RenewEvery) // the agent's last renewal shall run out
	singleton := r.pidWith(holder, "testapp", one.ID)
	if len(singleton) != 1 {
		t.Fatal("the singleton did not outlast a slow restart of its agent")
	}
	r.must(syscall.Kill(singleton[0], syscall.SIGSTOP)) // only SIGKILL ends it now
	r.must(r.Cut(0))
	r.Servers()[0].Kill()
	cut := time.Now()
	engine := r.pidWith(holder, "containerd", "")
	r.must(syscall.Kill(engine[0], syscall.SIGSTOP))

	for _, fault := range []string{"crash", "reboot"} {
		before := r.pidWith(other, "testapp", web.ID)
		if fault == "crash" {
			r.must(syscall.Kill(before[0], syscall.SIGKILL))
		} else {
			r.must(other.PowerOff())
			r.must(other.PowerOn())
		}
		began := time.Now()
		r.Await("copy after the "+fault, 40*time.Second, func() (string, bool) {
			now := r.pidWith(other, "testapp", web.ID)
			return fmt.Sprint(now), len(now) == 1 && now[0] != before[0]
		})
		t.Logf("the copy ran again %s after the %s", time.Since(began), fault)
	}
	r.Await("end of the singleton", time.Until(cut.Add(lease.Wait)), func() (string, bool) {
		return "it runs", len(r.pidWith(holder, "testapp", one.ID)) == 0
	})
	t.Logf("the singleton ended %s after the cut", time.Since(cut))
	if time.Since(cut) < lease.Duration-2*lease.RenewEvery {
		t.Error("the singleton ended before its lease")
	}
	r.must(syscall.Kill(engine[0], syscall.SIGCONT))
	r.must(holder.Start())
	r.must(r.Servers()[0].Start())
	time.Sleep(8 * time.Second) // the server shall lead when the cut heals
	sessions := strings.Count(other.Output(), "msg=attached")
	r.must(r.HealAll())
	healed := time.Now()
	r.Await("session", 10*time.Second, func() (string, bool) {
		return "none", strings.Count(other.Output(), "msg=attached") > sessions
	})
	t.Logf("the session was back after %s", time.Since(healed))
	r.Await("old copy and a new singleton", time.Minute, func() (string, bool) {
		list, err := r.Processes(t.Context(), client.ProcessFilter{App: "shop", All: true})
		state := fmt.Sprintf("%+v, %v", list, err)
		return state, len(slices.DeleteFunc(list, func(p api.ProcessInfo) bool {
			if p.ID == one.ID {
				return !strings.Contains(p.Message, "lease")
			}
			return !p.Ready || p.ID != web.ID && p.Service != "one"
		})) == 3
	})
}

// pidWith returns the PIDs of a program on a node. With an ID, they must have the environment of that process.
func (r *rack) pidWith(node *rig.Part, program string, id api.ProcessID) (pids []int) {
	list, err := node.Processes()
	r.must(err)
	for _, p := range list {
		if len(p.Args) == 0 || filepath.Base(p.Args[0]) != program {
			continue
		}
		env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", p.PID)) // it may have ended
		if id == "" || strings.Contains(string(env), "PROCESS="+string(id)) {
			pids = append(pids, p.PID)
		}
	}
	return pids
}
