package containerd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
	"slipway/runtime"
)

// tree creates the files of a cgroup hierarchy and returns its root.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// The files are as Linux 6.18 shows them, shortened.
var (
	version1 = map[string]string{
		"unified/cgroup.controllers":                              "hugetlb\n", // hybrid
		"memory/memory.memsw.limit_in_bytes":                      "9223372036854771712\n",
		"memory/rack/p1/cgroup.procs":                             "1234\n",
		"memory/rack/p1/memory.usage_in_bytes":                    "41943040\n",
		"memory/rack/p1/memory.max_usage_in_bytes":                "62914560\n",
		"memory/rack/p1/memory.limit_in_bytes":                    "67108864\n",
		"memory/rack/p1/memory.stat":                              "cache 10485760\ninactive_file 1\ntotal_cache 10485760\ntotal_inactive_file 8388608\ntotal_active_file 4096\ntotal_rss 30408704\ntotal_shmem 1048576\n",
		"memory/rack/p1/memory.oom_control":                       "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
		"cpuacct/rack/p1/cpuacct.usage":                           "1500000000\n",
		"cpu/rack/p1/cpu.stat":                                    "nr_periods 52\nnr_throttled 51\nthrottled_time 2500000000\n",
		"pids/rack/p1/pids.current":                               "7\n",
		"blkio/rack/p1/blkio.throttle.io_service_bytes_recursive": "254:0 Read 4096\n254:0 Write 512\n254:0 Total 4608\n7:1 Read 4\nTotal 4612\n",
		"memory/rack/p2/cgroup.procs":                             "",
		"memory/rack/p2/memory.limit_in_bytes":                    "9223372036854771712\n",
		"memory/rack/p2/memory.usage_in_bytes":                    "4096\n",
		"memory/rack/p2/memory.stat":                              "total_inactive_file 8192\n",
	}
	version2 = map[string]string{
		"cgroup.controllers":           "cpuset cpu io memory hugetlb pids rdma misc\n",
		"system.slice/memory.swap.max": "max\n",
		"rack/p1/cgroup.procs":         "1234\n",
		"rack/p1/memory.current":       "41943040\n",
		"rack/p1/memory.peak":          "62914560\n",
		"rack/p1/memory.max":           "67108864\n",
		"rack/p1/memory.stat":          "anon 31457280\nfile 10485760\ninactive_anon 1\nactive_file 4096\ninactive_file 8388608\n",
		"rack/p1/memory.events":        "low 0\nhigh 0\nmax 31\noom 3\noom_kill 2\noom_group_kill 0\n",
		"rack/p1/cpu.stat":             "usage_usec 1500000\nuser_usec 1000000\nsystem_usec 500000\nnr_periods 52\nnr_throttled 51\nthrottled_usec 2500000\n",
		"rack/p1/pids.current":         "7\n",
		"rack/p1/io.stat":              "254:0 rbytes=4096 wbytes=512 rios=1 wios=1 dbytes=0 dios=0\n7:1 rbytes=4 wbytes=0\n",
		"rack/p2/cgroup.procs":         "",
		"rack/p2/memory.max":           "max\n",
		"rack/p2/memory.current":       "4096\n",
		"rack/p2/memory.stat":          "inactive_file 8192\n",
	}
)

func TestBothVersionsOfControlGroupsAreRead(t *testing.T) {
	for name, c := range map[string]struct {
		files   map[string]string
		unified bool
	}{"version 1, hybrid": {version1, false}, "version 2": {version2, true}} {
		t.Run(name, func(t *testing.T) {
			root := tree(t, c.files)
			if isUnified(root) != c.unified {
				t.Fatalf("unified: %v", !c.unified)
			}
			g := cgroup{root: root, name: "rack/p1", unified: c.unified}
			got := g.stats()
			got.At = time.Time{}
			want := runtime.Stats{
				CPU: 1500 * time.Millisecond, Throttled: 2500 * time.Millisecond,
				Memory: 32 * api.MiB, Resident: 30 * api.MiB, Read: 4100, Written: 512,
			}
			if got != want || g.process() != "1234" || g.peak() != 60*api.MiB || g.oomKills() != 2 {
				t.Errorf("got  %+v, peak %d, %d OOM kills\nwant %+v", got, g.peak(), g.oomKills(), want)
			}
			free := cgroup{root: root, name: "rack/p2", unified: c.unified}
			if s := free.stats(); s.Memory != 0 || free.peak() != 4096 || free.oomKills() != 0 {
				t.Errorf("more cache than use, no peak: %+v, peak %d, %d OOM kills", s, free.peak(), free.oomKills())
			}
			gone := cgroup{root: root, name: "rack/p3", unified: c.unified}
			if s := gone.stats(); gone.process() != "" || s.Memory != 0 || s.CPU != 0 || gone.peak() != 0 {
				t.Errorf("a group that is gone: %+v", s)
			}
			if !boundsSwap(root) {
				t.Error("swap is accounted")
			}
		})
	}
}

func TestSwapThatIsNotAccountedIsNotBound(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"version 1": {"memory/memory.limit_in_bytes": "1\n"},
		"version 2": {"cgroup.controllers": "memory\n", "system.slice/memory.max": "max\n"},
	} {
		if boundsSwap(tree(t, files)) {
			t.Errorf("%s: found a file that is not there", name)
		}
	}
}

func TestDamagedFilesAreZero(t *testing.T) {
	g := cgroup{root: tree(t, map[string]string{
		"rack/p1/memory.current": "many\n", "rack/p1/memory.max": "", "rack/p1/cpu.stat": "usage_usec\nthrottled_usec x\n", "rack/p1/memory.events": "oom_kill",
	}), name: "rack/p1", unified: true}
	s := g.stats()
	if s.At = (time.Time{}); s != (runtime.Stats{}) || g.oomKills() != 0 {
		t.Errorf("got %+v, %d OOM kills", s, g.oomKills())
	}
}

func TestTrafficIsThatOfTheContainer(t *testing.T) {
	dev := "Inter-|   Receive\n face |bytes packets\n    lo: 9 1 0 0 0 0 0 0 9 1\n  eth0: 1000 1 0 0 0 0 0 0 20 1\n  eth1:   5 1 0 0 0 0 0 0 1 1\n"
	proc := tree(t, map[string]string{"7/net/dev": dev, "8/net/dev": dev, "self/x": "", "7/ns/x": "", "8/ns/x": "", "self/ns/x": ""})
	for pid, space := range map[string]string{"self": "net:[1]", "7": "net:[2]", "8": "net:[1]"} {
		if err := os.Symlink(space, filepath.Join(proc, pid, "ns", "net")); err != nil {
			t.Fatal(err)
		}
	}
	for pid, want := range map[string][2]api.Bytes{"7": {1005, 21}, "8": {}, "9": {}} {
		if in, out := traffic(proc, pid); in != want[0] || out != want[1] {
			t.Errorf("process %s: received %d, sent %d, want %v", pid, in, out, want)
		}
	}
}
