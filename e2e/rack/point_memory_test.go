package rack

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/rig"
)

// TestBenchBackupMemory measures the server's private memory while it archives, backs up, proves and restores one
// database, and then five at once. The rows go to the file in SLIPWAY_BENCH_BACKUP_MEMORY.
func TestBenchBackupMemory(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_BACKUP_MEMORY")
	r := startWith(t, rig.Config{Place: rig.OnLoopback, Servers: 1, Nodes: 1})
	pid := r.Servers()[0].PID()
	idle := memoryOf(pid, "RssAnon:")
	for _, count := range []int{1, 5} {
		var apps []withArchive
		for i := range count {
			apps = append(apps, r.archived(fmt.Sprintf("db%d-%d", count, i), strings.Replace(migrated, "128", "256", 1)))
		}
		peak := peakMemory(pid, func() {
			var all sync.WaitGroup
			for _, a := range apps {
				all.Go(func() { t.Run(a.app, func(t *testing.T) { withArchive{rack: r.on(t), app: a.app}.useBackups() }) })
			}
			all.Wait()
		})
		rows.Add(fmt.Sprint("backup_memory_", count), peak, "MB", "the idle server", idle,
			fmt.Sprintf("the server's peak RssAnon, with %d times 126 MiB of Postgres", count))
	}
}

// useBackups fills a database, restores it from its WAL, and makes and proves both kinds of backup.
func (a withArchive) useBackups() {
	a.fill(126)
	a.restore("--latest")
	a.awaitWindows(2)
	a.Must("resources", "backup", "database", "--base", "-a", a.app)
	a.Must("resources", "backup", "database", "-a", a.app)
}

// peakMemory returns the most private memory that a process has during some work, in MB.
func peakMemory(pid int, work func()) (peak float64) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for tick := time.Tick(50 * time.Millisecond); ; {
		select {
		case <-done:
			return peak
		case <-tick:
			peak = max(peak, memoryOf(pid, "RssAnon:"))
		}
	}
}
