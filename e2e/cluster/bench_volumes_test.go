package cluster

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/rig"
)

var benchFiles = flag.Int("bench-files", 100_000, "how many files the volume of TestBenchVolumes has")

// TestBenchVolumes measures later backups of a volume of which 1 % has changed, each beside rsync.
func TestBenchVolumes(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_VOLUMES")
	r := start(t, "", 1, 1)
	r.BaseImages("busybox")
	r.Must("deploy", "-a", ledgerApp, r.source(`services: {files: {image: busybox, command: sleep 100000, volumes: ["data:/data"],
  termination: {grace: 1}, deployment: {watch: 1}}}`))
	node := r.Nodes()[0]
	dir, mirror := filepath.Join(node.Data, "node/volumes", ledgerApp, "files/data"), t.TempDir()
	write := func(from, to, step int) {
		contents := make([]byte, 4096)
		for i := from; i < to; i += step {
			rand.Read(contents) // never fails
			r.check(os.MkdirAll(fmt.Sprintf("%s/%d", dir, i/500), 0o755))
			r.check(os.WriteFile(fmt.Sprintf("%s/%d/%d", dir, i/500, i), contents, 0o644))
		}
		syscall.Sync()
		time.Sleep(2 * time.Second) // as in a night, the files are not being written
	}
	backUp := func() api.VolumeBackup {
		r.mentions(r.Must("volumes", "backup", "-a", ledgerApp), "proved")
		return r.volume("files").Backups[0]
	}
	rsync := func() float64 {
		began := time.Now()
		r.check(exec.Command("rsync", "-aHAX", "--delete", dir+"/", mirror).Run())
		return time.Since(began).Seconds()
	}
	write(0, *benchFiles, 1)
	backUp()
	rsync()
	var ours, proved, theirs []float64
	for round := range 2 {
		write(round, *benchFiles, 100)
		theirs = append(theirs, rsync())
		syscall.Sync()
		b := backUp()
		ours, proved = append(ours, b.Took.Seconds()), append(proved, b.Ended.Sub(b.Created).Seconds())
	}
	report.Add("volume backup, 1 % changed", slices.Max(ours), "s", "rsync -aHAX", slices.Max(theirs),
		fmt.Sprintf("%d files of 4 KB, until it is in the vault; the slower of 2; with its proof, a whole restore, %.1f s",
			*benchFiles, slices.Max(proved)))
}

// peak returns the most memory that a program has had, in MB.
func (r *rack) peak(p *rig.Part) float64 {
	r.T.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	r.check(err)
	kb, err := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status)[1]), 64)
	r.check(err)
	return kb / 1024
}
