package cgrouplock

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// A list without the process belongs to another control group. To write to it would really move the program.
func TestOnlyAGroupThatHasTheProcessIsItsOwn(t *testing.T) {
	for _, c := range []struct {
		name, groups string
		lists        map[string]string
		want         string
	}{
		{"version 2", "0::/system.slice/a:b.service\n", map[string]string{"system.slice/a:b.service": "7\n42\n"}, "system.slice/a:b.service"},
		{"version 1", "9:memory:/a\n8:pids:/b\n0::/c\n", map[string]string{"memory/a": "42\n", "pids/b": "42\n"}, "pids/b"},
		{"a namespace with the mount of the host", "0::/\n", map[string]string{".": "1\n420\n"}, ""},
		{"nothing is mounted", "0::/\n", nil, ""},
	} {
		root := t.TempDir()
		for dir, list := range c.lists {
			if err := os.MkdirAll(filepath.Join(root, dir), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(root, dir, "cgroup.procs"), []byte(list), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got, found := ownGroup(root, c.groups, "42")
		if found != (c.want != "") || found && got != filepath.Join(root, c.want, "cgroup.procs") {
			t.Errorf("%s: %q, %t; want %q", c.name, got, found, c.want)
		}
	}
}

func TestTheProgramStaysWhereItIsAndTheMovesEnd(t *testing.T) {
	before := groups(t)
	done := Prepare()
	defer Prepare()()     // shares the moves of the first
	time.Sleep(5 * every) // lets some moves happen
	done()
	for deadline := time.Now().Add(time.Minute); moving.Load(); time.Sleep(every) { // polls
		if time.Now().After(deadline) {
			t.Fatal("the moves go on")
		}
	}
	if after := groups(t); after != before {
		t.Errorf("the program was in\n%sand is in\n%s", before, after)
	}
}

func groups(t testing.TB) string {
	b, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// BenchmarkMove measures, in turns, how long a move waits after a quiet moment and after Prepare.
func BenchmarkMove(b *testing.B) {
	pid := strconv.Itoa(os.Getpid())
	procs, found := ownGroup(root, groups(b), pid)
	if !found || os.Geteuid() != 0 {
		b.Skip("needs root and control groups")
	}
	moveSoon := func() time.Duration {
		time.Sleep(40 * time.Millisecond) // as long as containerd and runc take to get there
		began := time.Now()
		if err := os.WriteFile(procs, []byte(pid), 0); err != nil {
			b.Fatal(err)
		}
		return time.Since(began)
	}
	var quiet, prepared time.Duration
	for b.Loop() {
		quiet += moveSoon()
		done := Prepare()
		prepared += moveSoon()
		done()
	}
	b.ReportMetric(1e3*quiet.Seconds()/float64(b.N), "ms/quiet")
	b.ReportMetric(1e3*prepared.Seconds()/float64(b.N), "ms/prepared")
}
