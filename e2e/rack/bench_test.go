package rack

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/programs"
)

// TestBench measures a real rack. It runs with SLIPWAY_BENCH set to the file for the rows.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH")
	r := start(t)
	r.scale = "      cpu: 50\n      memory: 64\n"
	r.Must("deploy", r.source("shop", 1, ""), "-a", "shop")
	t.Run("idle", func(*testing.T) { idle(r, rows) })
	t.Run("deploy", func(t *testing.T) { deploys(t, r, rows) })
	t.Run("edit", func(t *testing.T) { edits(t, r, rows) })
	t.Run("router", func(t *testing.T) { routers(t, r, rows) })
	t.Run("balancers", func(t *testing.T) { balancers(t, r, rows) })
	t.Run("logs", func(t *testing.T) { logs(t, r, rows) })
}

// idle reads what the daemon takes while nothing happens.
func idle(r *rack, rows *bench.Report) {
	pid := r.node.PID()
	time.Sleep(30 * time.Second) // until the daemon has come to rest
	const span = 10 * time.Second
	before := cpuTime(pid)
	time.Sleep(span) // the measured time
	percent := 100 * float64(cpuTime(pid)-before) / float64(span)
	rows.Add("idle_own_mb", memoryOf(pid, "RssAnon:"), "MB", "limit", 30,
		"slipwayd dev, one app; without router, containerd and the pages of the program file, which the kernel can drop")
	rows.Add("idle_cpu_percent", percent, "%", "limit", 1, "of one core, over 10 s")
	rows.Add("copy_beside_shim_mb", besideShim(r), "MB", "limit", 4, "for each running copy: the log writer and the init program, beside the app and containerd's shim")
}

// besideShim returns the memory of the programs that the shim of the only container has started.
func besideShim(r *rack) (mb float64) {
	r.T.Helper()
	socket, namespace := engineOf(r.T, r)
	task := strings.Fields(strings.Split(ctr(r.T, socket, "-n", namespace, "tasks", "ls"), "\n")[1])
	shim := parentOf(number(r.T, task[1]))
	programs := 0
	for _, dir := range globs("/proc/[0-9]*") {
		if pid := number(r.T, filepath.Base(dir)); parentOf(pid) == shim {
			programs++
			mb += rss(pid)
		}
	}
	if programs != 2 {
		r.T.Fatalf("shim %d has started %d programs, not a log writer and an init program", shim, programs)
	}
	return mb
}

// parentOf returns the parent of a process; 0 if there is none (proc(5), field 4 of stat).
func parentOf(pid int) int {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // it may have ended
	_, rest, _ := strings.Cut(string(b), ") ")
	if fields := strings.Fields(rest); len(fields) > 1 {
		parent, _ := strconv.Atoi(fields[1])
		return parent
	}
	return 0
}

func ctr(t *testing.T, socket string, args ...string) string {
	t.Helper()
	out, err := exec.Command("ctr", append([]string{"-a", socket}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("ctr %q: %v\n%s", args, err, out)
	}
	return string(out)
}

func firstMatch(t *testing.T, file, pattern string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(pattern).FindSubmatch(b)
	if m == nil {
		t.Fatalf("%s does not match %s", file, pattern)
	}
	return string(m[1])
}

// engineOf is where the rack's containerd listens, and its namespace.
func engineOf(t *testing.T, r *rack) (socket, namespace string) {
	t.Helper()
	socket = strings.TrimSpace(firstMatch(t, r.node.Data+"/containerd.toml", `address = "(.*)"`))
	return socket, strings.Fields(ctr(t, socket, "namespaces", "ls", "-q"))[0]
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// logs measures the log writer against a plain copy, and counts lines over a restart of the
// daemon.
func logs(t *testing.T, r *rack, rows *bench.Report) {
	const size = 1 << 30
	line := strings.Repeat("x", 199) + "\n"
	input := filepath.Join(r.Dir, "input")
	f, err := os.Create(input)
	if err != nil {
		t.Fatal(err)
	}
	for range 256 {
		if _, err := io.WriteString(f, strings.Repeat(line, size/256/len(line))); err != nil {
			t.Fatal(err)
		}
	}
	f.Close()
	rate := func(cmd *exec.Cmd, writer *os.File, extra ...*os.File) float64 {
		began := time.Now()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		for _, e := range extra {
			e.Close()
		}
		in, err := os.Open(input)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		if _, err := io.CopyBuffer(struct{ io.Writer }{writer}, struct{ io.Reader }{in}, make([]byte, 64<<10)); err != nil {
			t.Fatal(err)
		}
		writer.Close()
		if err := cmd.Wait(); err != nil {
			t.Fatal(err)
		}
		return size / 1e6 / time.Since(began).Seconds()
	}
	outR, outW, _ := os.Pipe()
	errR, errW, _ := os.Pipe()
	readyR, readyW, _ := os.Pipe()
	errW.Close()
	logger := exec.Command(programs.Need(t)+"/sliplog", "dir", r.Dir+"/benchlog")
	logger.ExtraFiles = []*os.File{outR, errR, readyW}
	ours := rate(logger, outW, outR, errR, readyW)
	readyR.Close()
	catR, catW, _ := os.Pipe()
	cat := exec.Command("cat")
	cat.Stdin = catR
	copied, err := os.Create(r.Dir + "/copied")
	if err != nil {
		t.Fatal(err)
	}
	cat.Stdout = copied
	plain := rate(cat, catW, catR)
	copied.Close()
	rows.Add("log_over_pipe", ours, "MB/s", "cat through a pipe into a file", plain, "1 GiB of 200-byte lines through sliplog, which keeps the last 16 MiB; cat keeps all")

	const lines = 20000
	before := strings.Count(r.Must("logs", "--no-follow", "--since", "1h", "-a", "shop"), "count ")
	id := strings.TrimSpace(r.Must("run", "web", "--detach", "-a", "shop", "--", "count", strconv.Itoa(lines)))
	time.Sleep(500 * time.Millisecond) // lets some lines pass before the kill
	r.node.Kill()
	r.Launch()
	var got int
	r.Await("end of the count", time.Minute, func() (string, bool) {
		out := r.Must("logs", "--no-follow", "--since", "1h", "-a", "shop")
		got = strings.Count(out, "count ") - before
		return out[max(0, len(out)-500):], strings.Contains(out, fmt.Sprintf("count %d\n", lines-1))
	})
	rows.Add("log_lines_lost", float64(lines-got), "lines", "written", lines, "kill -9 of slipwayd while a process writes; "+firstLine(id))
}

func firstLine(s string) string { a, _, _ := strings.Cut(s, "\n"); return a }

// cpuTime is what a process has used, user and system (proc(5), fields 14 and 15 of stat).
func cpuTime(pid int) time.Duration {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(b), ") ")
	fields := strings.Fields(rest)
	user, _ := strconv.ParseInt(fields[11], 10, 64)
	system, _ := strconv.ParseInt(fields[12], 10, 64)
	const tick = 10 * time.Millisecond
	return time.Duration(user+system) * tick
}

// rss is the resident memory of a process in MB.
func rss(pid int) float64 { return memoryOf(pid, "VmRSS:") }

// memoryOf reads an amount of memory that the kernel tells of a process, in MB.
func memoryOf(pid int, name string) float64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(line); len(f) >= 2 && f[0] == name {
			kib, _ := strconv.ParseFloat(f[1], 64)
			return kib / 1024
		}
	}
	return 0
}
