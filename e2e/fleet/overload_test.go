package fleet

import (
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestOverloadCostsTimeAndNoLeader: servers that get only a part of the processors do all that they are
// asked for, later, and with the same leader as before.
func TestOverloadCostsTimeAndNoLeader(t *testing.T) {
	need.Long(t)
	r := start(t, 5*time.Minute)
	f := r.fleet(Config{Nodes: 100, Capacity: roomy})
	before := r.elections()
	neighbours(t, 2*runtime.NumCPU())
	r.deploy(f, Load{Name: "app", Apps: 10, Services: 5, Copies: 500, CPU: 10, Memory: 32 * api.MiB})
	if n := r.elections() - before; n > 0 {
		t.Errorf("the leader changed %d times", n)
	}
}

// neighbours starts programs that never rest. They end with the test.
func neighbours(t *testing.T, n int) (pids []int) {
	t.Helper()
	for range n {
		busy := exec.Command("sh", "-c", "while :; do :; done")
		busy.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := busy.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = busy.Process.Kill()
			_ = busy.Wait() // it was killed
		})
		pids = append(pids, busy.Process.Pid)
	}
	return pids
}

// elections is how often a server of the rack began to lead.
func (r *rack) elections() (n int) {
	r.T.Helper()
	for _, s := range r.Servers() {
		n += strings.Count(s.Output(), "msg=leading")
	}
	if n == 0 {
		r.T.Fatal("no server says that it leads")
	}
	return n
}
