package edge

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/agent/logdrains"
	"slipway/agent/logs"
	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// TestLinesSurviveRestarts: while a process writes, the syslog server is killed and the drains of the node restart. Every
// line arrives, with its number. Few come again: some 3,000 after each kill.
func TestLinesSurviveRestarts(t *testing.T) {
	need.Time(t)
	lasts := need.Size(10*time.Second, 10*time.Minute)
	s := newSyslog(t)
	store, err := logs.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	run := func() (stop func()) {
		ctx, cancel := context.WithCancel(context.Background())
		node, ended := logdrains.New(store, "node-1", slog.New(slog.NewTextHandler(t.Output(), nil))), make(chan struct{})
		node.Set(&pb.Drains{Drain: [][]byte{pb.Marshal(api.DrainAssignment{
			Name: "logs", Version: 1, Created: time.Unix(1, 0), Target: api.DrainTarget{URL: fmt.Sprint("syslog+tcp://127.0.0.1:", s.port)},
		})}})
		go func() {
			defer close(ended)
			node.Run(ctx)
		}()
		return func() {
			cancel()
			<-ended
		}
	}
	stop := run()
	lines := int(lasts.Seconds()) * 2000 // writeLines writes fewer in a second
	bin := t.TempDir()
	if err := programs.Build(bin, "slipway/cmd/sliplog"); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() { written <- writeLines(store, bin+"/sliplog", "pa", lines) }()
	user := &rig.User{T: t}
	user.Await("first lines", time.Minute, func() (string, bool) {
		got := s.lines(t, "pa")
		return fmt.Sprintf("%d lines", len(got)), len(got) > 0
	})
	faults := 0
	for began := time.Now(); faults < 2 || time.Since(began) < lasts; faults++ {
		time.Sleep(time.Second) // lets lines flow before each fault
		s.kill()
		time.Sleep(time.Second) // the receiver is away for a while
		s.start()
		time.Sleep(time.Second) // lets lines flow
		stop()
		s.kill() // at the same time
		stop = run()
		s.start()
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	defer func() { stop() }()
	twice := 0
	user.Await("all lines", time.Minute, func() (string, bool) {
		got := s.lines(t, "pa")
		twice = 0
		for _, times := range got {
			twice += times - 1
		}
		return fmt.Sprintf("%d of %d lines", len(got), lines), len(got) == lines
	})
	t.Logf("%d lines arrived, %d of them again, while each side restarted %d times or more", lines, twice, faults)
	if twice == 0 {
		t.Error("no line came twice: the faults came before the lines, or after them")
	}
	// On a busy machine the process writes for longer, so more of the kills hit lines on their way.
	if kills := 2 * faults; twice > 5000*kills {
		t.Errorf("%d lines came again for each kill: those of one are repeated after the next", twice/kills)
	}
}

// writeLines writes numbered lines through sliplog, at most 2,000 in a second.
func writeLines(store *logs.Store, sliplog string, process api.ProcessID, lines int) error {
	dir, err := store.Dir(process, "shop", "web", "")
	if err != nil {
		return err
	}
	out, in, err := os.Pipe()
	if err != nil {
		return err
	}
	none, ready, err := os.Pipe()
	if err != nil {
		return err
	}
	defer none.Close()
	logger := exec.Command(sliplog, "dir", dir)
	logger.ExtraFiles = []*os.File{out, none, ready}
	if err := logger.Start(); err != nil {
		return err
	}
	out.Close()
	ready.Close()
	for n := range lines {
		if _, err := fmt.Fprintln(in, "count", n); err != nil {
			return err
		}
		if n%20 == 0 {
			time.Sleep(10 * time.Millisecond) // the pace
		}
	}
	in.Close()
	return logger.Wait()
}

// TestDrain: a drain sends every line of an app to a syslog server once. While that server and the agent restart, no line
// is lost, and those that come twice have the same number.
func TestDrain(t *testing.T) {
	need.Rack(t)
	s := newSyslog(t)
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	r.Must("apps", "create", "shop")
	r.Must("deploy", r.Source("shop", "services:\n  web:\n    build: .\n    port: 3000\n    health: /check\n"), "-a", "shop")
	r.Must("drains", "add", fmt.Sprint("syslog+tcp://127.0.0.1:", s.port), "--name", "logs", "-a", "shop")
	r.Await("test line", time.Minute, func() (string, bool) {
		out, code := r.Slipway("drains", "test", "logs")
		return out, code == 0
	})

	count := func(lines int) {
		process := strings.TrimSpace(r.Must("run", "web", "--detach", "-a", "shop", "--", "count", strconv.Itoa(lines)))
		process = process[strings.LastIndexAny(process, " \n")+1:]
		switch lines {
		case calm:
		default:
			time.Sleep(2 * time.Second) // lets lines flow before each fault
			s.kill()
			time.Sleep(2 * time.Second) // the receiver is away for a while
			s.start()
			time.Sleep(2 * time.Second) // lets lines flow
			r.Parts()[0].Kill()
			r.Launch()
			s.kill()
			s.start()
		}
		r.Await("all lines", time.Minute, func() (string, bool) {
			got := s.lines(t, process)
			state := fmt.Sprintf("%d of %d lines of %s\n%s", len(got), lines, process, r.Must("drains"))
			return state, len(got) == lines
		})
		for n, times := range s.lines(t, process) {
			if lines == calm && times != 1 {
				t.Errorf("line %d came %d times", n, times)
			}
		}
	}
	count(calm)
	count(restless)
}

// Lines that the app writes, with and without faults. It writes up to 10,000 in a second.
const (
	calm     = 5000
	restless = 150_000
)
