package fleet

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/rig"
)

// gcPercent is for thousands of agents in one process: each would have a heap of its own, and collecting theirs
// takes the processors from the servers that are measured.
const gcPercent = 400

// rack is a rack under test.
type rack struct {
	*rig.Test
	ctx context.Context
}

// start starts three servers, which end with the test. It waits for nothing longer than limit.
func start(t *testing.T, limit time.Duration) *rack {
	t.Helper()
	debug.SetGCPercent(gcPercent)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return &rack{rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 3}), ctx}
}

// fleet starts nodes, which end with the test.
func (r *rack) fleet(cfg Config) *Fleet {
	r.T.Helper()
	f, took, err := Start(r.ctx, r.Rack, cfg)
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Cleanup(func() { f.Close() })
	r.T.Logf("%d nodes: joined in %s, attached in %s", cfg.Nodes, took.Join, took.Attach)
	return f
}

// grow adds nodes until n have power.
func (r *rack) grow(f *Fleet, n int) {
	r.T.Helper()
	busy := r.busy()
	took, err := f.Grow(r.ctx, n-f.Alive())
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Logf("%d nodes: joined in %s, attached in %s; servers: %s busy", n, took.Join, took.Attach, r.busy()-busy)
}

// await waits until a count is reached.
func (r *rack) await(f *Fleet, what string, count func() int64, want int) {
	r.T.Helper()
	if err := f.Await(r.ctx, what, count, int64(want)); err != nil {
		r.T.Fatal(err)
	}
}

// peakMemory returns the largest peak memory (resident) of any server.
func (r *rack) peakMemory() (api.Bytes, error) {
	var most api.Bytes
	for _, m := range r.Servers() {
		peak, err := status(m.PID(), "VmHWM:")
		if err != nil {
			return 0, err
		}
		most = max(most, peak)
	}
	return most, nil
}

// busy returns the CPU time that all servers have used together.
func (r *rack) busy() (total time.Duration) {
	for _, m := range r.Servers() {
		total += processorTime(m.PID())
	}
	return total
}

// processorTime returns the CPU time that a process has used; 0 if it has ended.
func processorTime(pid int) (total time.Duration) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text))
	if err != nil || len(fields) < 15 {
		return 0
	}
	for _, ticks := range fields[13:15] {
		n, _ := strconv.Atoi(ticks) // the kernel writes valid numbers
		total += time.Duration(n) * 10 * time.Millisecond
	}
	return total
}

// status reads an amount of memory from /proc/PID/status.
func status(pid int, name string) (api.Bytes, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			n, err := strconv.Atoi(strings.Fields(rest)[0])
			return api.Bytes(n) << 10, err
		}
	}
	return 0, fmt.Errorf("the kernel tells no %s of process %d", name, pid)
}
