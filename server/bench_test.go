package server

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// A million processes: 1,000 services of 1,000 copies on 5,000 nodes.
const (
	millionServices = 1000
	millionCopies   = 1000
	millionNodes    = 5000
)

// TestBench measures how long it takes to schedule a million processes, and to log what becomes of them until they are
// ready: to encode the entries, and to decode and apply them. It runs the code of the leader and of a replica, in memory
// and on one processor. It runs only if SLIPWAY_BENCH_STATE is set, to the file for the results.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_STATE")
	runtime.GOMAXPROCS(1)
	r := &replica{t: t, state: state.New()}
	r.index = million(t, r.state)
	base, before := heap(), peakMemory(t)
	began, processor := time.Now(), processorTime(t)
	decider := &Decider{most: millionServices * millionCopies}
	plans, _ := decider.schedule(r.state.View(), state.Everything(), steps.Input{Now: time.Unix(1000, 0), IDs: api.NewIDs(1)})
	scheduling := time.Since(began)
	r.log(plans)
	took, processor := time.Since(began), processorTime(t)-processor
	peak, placing := peakMemory(t), r.spent
	live := 0
	for range r.state.View().LiveProcesses() {
		live++
	}
	if live != millionServices*millionCopies {
		t.Fatalf("%d processes are placed", live)
	}
	decider = nil
	used := heap() - base
	note := fmt.Sprintf("1,000 services x 1,000 copies, 5,000 nodes, one processor, of which it had %.2f s; %.0f/s; schedule %.2f s, encode and decode %.2f s (%d bytes a copy), apply %.2f s",
		processor.Seconds(), float64(live)/took.Seconds(), scheduling.Seconds(), (placing.encoding + placing.decoding).Seconds(), placing.bytes/live, placing.applying.Seconds())
	rows.Add("million_schedule_apply_s", took.Seconds(), "s", "limit", 5, note)
	rows.Add("million_schedule_apply_rss_mb", float64(peak)/(1<<20), "MB", "limit", 1024,
		fmt.Sprintf("the most that the process of the row above had; floor: %d MB, the program and the rack before plus the state after", (before+int(used))>>20))
	rows.Add("million_state_mb", float64(used)/(1<<20), "MB", "limit", 1024, fmt.Sprintf("of live heap with all indexes, %d bytes a process", used/uint64(live)))
	r.start()
	all := r.spent
	rows.Add("million_log_s", (scheduling+all.encoding+3*(all.decoding+all.applying)).Seconds()/2, "s", "limit", 30, fmt.Sprintf(
		"what two processors need at least for the log of three servers until a million processes are ready, without disk, network and agents: schedule once %.2f s, encode once %.2f s, decode %.2f s and apply %.2f s three times",
		scheduling.Seconds(), all.encoding.Seconds(), all.decoding.Seconds(), all.applying.Seconds()))
	runtime.KeepAlive(r.state)
}

// replica applies commands like a server of a rack.
type replica struct {
	t     *testing.T
	state *state.State
	index uint64
	spent
}

// spent is what the log took so far.
type spent struct {
	encoding, decoding, applying time.Duration
	bytes                        int
}

// log encodes, decodes and applies commands, and clears them, as the loop does, to release the memory.
func (r *replica) log(cmds []state.Command) {
	for batch := range slices.Chunk(cmds, batchMax) {
		entries := make([]state.Entry, len(batch))
		for i, c := range batch {
			entries[i] = state.Entry{At: time.Unix(1000, 0), Actor: "rack", Command: c}
		}
		clear(batch)
		began := time.Now()
		b, err := codec.Encode(entries)
		if err != nil {
			r.t.Fatal(err)
		}
		encoded := time.Now()
		entries, err = codec.Decode(b)
		if err != nil {
			r.t.Fatal(err)
		}
		decoded := time.Now()
		r.encoding, r.decoding, r.bytes = r.encoding+encoded.Sub(began), r.decoding+decoded.Sub(encoded), r.bytes+len(b)
		r.index++
		r.state.Quiet = true // as in a server whose events nobody follows
		for _, r1 := range r.state.ApplyAll(r.index, entries) {
			if r1.Err != nil || len(r1.Dropped) > 0 {
				r.t.Fatalf("a command was refused: %v %v", r1.Err, r1.Dropped)
			}
		}
		r.applying += time.Since(decoded)
	}
}

// start logs that each process runs, as its node reports it, and that it is ready.
func (r *replica) start() {
	on := map[api.NodeID]map[api.ProcessID]api.ProcessStatus{}
	now := time.Unix(1000, 123456789).UTC()
	var ready []api.ProcessID
	for p := range r.state.View().LiveProcesses() {
		if on[p.Node] == nil {
			on[p.Node] = map[api.ProcessID]api.ProcessStatus{}
		}
		on[p.Node][p.ID] = api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Started: now, Healthy: now}
		ready = append(ready, p.ID)
	}
	var reports, marks []state.Command
	for _, node := range slices.Sorted(maps.Keys(on)) {
		reports = append(reports, state.Reporting(node, on[node]))
	}
	r.log(reports)
	for part := range slices.Chunk(ready, 1000) {
		marks = append(marks, state.SetReady{Ready: part})
	}
	r.log(marks)
}

// million adds the nodes, and apps with ten services each whose copies are all wanted. It returns the index of the last
// command.
func million(t *testing.T, s *state.State) (index uint64) {
	apply := func(c state.Command) {
		index++
		if r := s.Apply(index, state.Entry{At: time.Unix(int64(index), 0), Actor: "bench", Command: c}); r.Err != nil {
			t.Fatalf("%s: %v", c.Type(), r.Err)
		}
	}
	apply(state.RaiseFormat{To: state.FormatNewest})
	for i := range millionNodes {
		id := fmt.Sprintf("n%04d", i)
		apply(state.RegisterNode{Node: api.Node{
			ID: api.NodeID(id), Name: id, Pool: api.DefaultPool, Labels: map[string]string{"rack": fmt.Sprintf("r%d", i%25)},
			Capacity: api.Amount{CPU: 14_000, Memory: 32 * api.GiB},
		}})
	}
	for i := range millionServices / 10 {
		app := api.AppName(fmt.Sprintf("app%d", i))
		release := api.Release{ID: api.ReleaseID(fmt.Sprintf("R%09d", i)), App: app}
		for j := range 10 {
			spec := api.ServiceSpec{Name: api.ServiceName(fmt.Sprintf("s%d", j)), Spreads: []api.Spread{{Attribute: "node.label.rack", Weight: 50}}}
			spec.Scale = api.Scale{Count: millionCopies, Ask: api.Amount{CPU: api.MilliCPU(50 + 2*j), Memory: api.Bytes(64+16*j) * api.MiB}}
			release.Services = append(release.Services, spec)
		}
		apply(state.CreateApp{App: api.App{Name: app}})
		apply(state.CreateRelease{Release: release})
		for j := range 10 {
			apply(state.SetWant{Key: api.ServiceKey{App: app, Service: release.Services[j].Name}, Want: []api.Want{{Release: release.ID, Count: millionCopies}}})
		}
	}
	return index
}

// processorTime returns how much processor time this process has used.
func processorTime(t *testing.T) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// heap returns the size of the live heap, in bytes.
func heap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// peakMemory returns the most memory that this process has used, in bytes.
func peakMemory(t *testing.T) int {
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			n, err := strconv.Atoi(strings.Fields(rest)[0])
			if err != nil {
				t.Fatal(err)
			}
			return n << 10
		}
	}
	t.Fatal("the kernel tells no VmHWM")
	return 0
}
