package containerd

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/need"
)

const freezeVariable = "SLIPWAY_TEST_FREEZE"

func testGroup(name string) freezer {
	return cgroup{root: cgroupRoot, name: name, unified: isUnified(cgroupRoot)}.freezer()
}

// TestNobodyStaysFrozen: the program that has frozen a cgroup is killed, or hangs.
func TestNobodyStaysFrozen(t *testing.T) {
	need.Time(t)
	if name := os.Getenv(freezeVariable); name != "" {
		limit, _ := time.ParseDuration(os.Getenv(freezeVariable + "_FOR"))
		thaw, err := testGroup(name).hold(t.Context(), limit)
		fmt.Println("frozen:", err)
		time.Sleep(time.Minute) // until it is killed
		t.Fatal(thaw())
	}
	name := "slipway-freeze-" + strconv.Itoa(os.Getpid())
	f := testGroup(name)
	dir := filepath.Dir(f.control)
	if err := os.Mkdir(dir, 0o755); err != nil {
		need.Missing(t, "the right to make a cgroup: %v", err)
	}
	defer os.Remove(dir)
	victim := exec.Command("sleep", "100")
	if err := victim.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _, _ = f.set(f.thaw), victim.Process.Kill(), victim.Wait() }()
	if err := os.WriteFile(dir+"/cgroup.procs", []byte(strconv.Itoa(victim.Process.Pid)), 0); err != nil {
		t.Fatal(err)
	}
	frozen := func() bool { status, _ := os.ReadFile(f.status); return bytes.Contains(status, []byte(f.frozen)) }
	for sig, limit := range map[syscall.Signal]string{syscall.SIGKILL: "1h", syscall.SIGSTOP: "2s"} {
		agent := exec.Command(os.Args[0], "-test.run", "^TestNobodyStaysFrozen$")
		agent.Env = append(os.Environ(), freezeVariable+"="+name, freezeVariable+"_FOR="+limit)
		out, err := agent.StdoutPipe()
		if err == nil {
			err = agent.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		if line, _ := bufio.NewReader(out).ReadString('\n'); line != "frozen: <nil>\n" || limit == "1h" && !frozen() {
			t.Errorf("it says %q; frozen: %v", line, frozen())
		}
		_ = agent.Process.Signal(sig)
		for began := time.Now(); frozen() && time.Since(began) < 20*time.Second; {
			time.Sleep(10 * time.Millisecond) // polls
		}
		if frozen() {
			t.Errorf("still frozen after %s", sig)
		}
		_, _ = agent.Process.Kill(), agent.Wait()
	}
}
