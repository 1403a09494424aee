package rack

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestRestartsOfAnAgentLoseNoLine follows two processes that write all the time, while their
// agent dies again and again. The command that follows does not notice.
func TestRestartsOfAnAgentLoseNoLine(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := startWith(t, rig.Config{Place: rig.OnLoopback, Servers: 1, Nodes: 1})
	r.Must("deploy", r.source("shop", 1, ""), "-a", "shop")
	out, stop := r.background("logs", "-a", "shop")
	r.Await("first line", 20*time.Second, func() (string, bool) {
		return out.String(), strings.Contains(out.String(), "starting one")
	})
	const lines = 30000
	writers := map[string]int{}
	for range 2 {
		id := document[api.ProcessInfo](r, "run", "web", "--detach", "--json", "-a", "shop", "--", "count", strconv.Itoa(lines)).ID
		writers[string(id)] = 0
	}
	r.Await("lines of both", 30*time.Second, func() (string, bool) { // an agent that dies earlier has not started them yet
		text, both := out.String(), true
		for id := range writers {
			both = both && strings.Contains(text, "web/"+id+" count ")
		}
		return text, both
	})
	for i := range 3 {
		seen := strings.Count(out.String(), "count ")
		r.Await("more lines", 30*time.Second, func() (string, bool) {
			n := strings.Count(out.String(), "count ")
			return fmt.Sprint(n, " lines"), n > seen+1000 || n == 2*lines
		})
		r.node.Kill()
		if got := r.get("shop"); got != "one GET 0\n" {
			t.Errorf("without its agent, restart %d, the app answers %q", i, got)
		}
		if err := r.node.Start(); err != nil {
			t.Fatal(err)
		}
	}
	last := fmt.Sprintf("count %d\n", lines-1)
	r.Await("last lines", time.Minute, func() (string, bool) {
		text := out.String()
		return text[max(0, len(text)-500):], strings.Count(text, last) == 2
	})
	stop(syscall.SIGINT)
	counted(t, out.String(), writers)
	for id, n := range writers {
		if n != lines {
			t.Errorf("of process %s %d lines came, it wrote %d", id, n, lines)
		}
	}
}

// counted counts the lines of each writer, and checks their order.
func counted(t *testing.T, text string, writers map[string]int) {
	t.Helper()
	wrong := 0
	for _, m := range regexp.MustCompile(`web/(\w+) count (\d+)\n`).FindAllStringSubmatch(text, -1) {
		n, err := strconv.Atoi(m[2])
		if err != nil {
			t.Fatal(err)
		}
		if expected := writers[m[1]]; n != expected && wrong < 10 {
			wrong++
			t.Errorf("process %s: line %d came where %d was to come", m[1], n, expected)
		}
		writers[m[1]]++
	}
	if i := strings.Index(text, "lost"); i >= 0 {
		t.Errorf("the log tells of a loss: %s", text[max(0, i-200):min(len(text), i+200)])
	}
}
