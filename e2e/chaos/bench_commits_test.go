package chaos

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	identity "slipway/api/machine"
	"slipway/e2e/bench"
	"slipway/e2e/need"
	"slipway/raftstore"
	"slipway/server/auth"
)

const (
	// commitRounds is how often each measurement is made, between two of the disk alone, and
	// commitTime how long each takes.
	commitRounds = 3
	commitTime   = 2 * time.Second
	// replicaEnv names the directory of a replica that runs in a process of its own.
	replicaEnv = "SLIPWAY_CHAOS_REPLICA"
	// plainEnv makes it a replica without a state.
	plainEnv = "SLIPWAY_CHAOS_PLAIN"
	// benchApps is how many apps are written to.
	benchApps = 100
	// diskAlone is what the rows are held against.
	diskAlone = "fdatasync of 512 B, one after the other"
)

// TestBenchWrites measures what three servers, each a process of its own with a log on the disk and
// TLS in between, take of writes, beside what the disk syncs one after the other in the same
// minute. The rows go to the file in SLIPWAY_BENCH_WRITES.
func TestBenchWrites(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_WRITES")
	commitRows(t, rows)
	apiRows(t, rows)
}

func commitRows(t *testing.T, rows *bench.Report) {
	replicas := startReplicas(t)
	plain := startReplicas(t, plainEnv+"=1")
	for _, clients := range []int{1, 64, 1024} {
		var rates, alone, library []float64
		var waits []time.Duration
		for range commitRounds {
			before := syncRate(t)
			got := replicas.measure(clients)
			alone = append(alone, (before+syncRate(t))/2)
			rates, waits = append(rates, got.rate()), append(waits, got.Median)
			library = append(library, plain.measure(clients).rate())
		}
		note := fmt.Sprintf("3 servers, each a process with its log on the one disk, which share the processors (commits_one_server_over_disk has them alone), %d clients, median of %d rounds; p50 of a commit %s", clients, commitRounds, bench.Median(waits))
		rows.Add(fmt.Sprintf("commits_over_disk_%d", clients), bench.Median(rates), "1/s", diskAlone, bench.Median(alone), note)
		rows.Add(fmt.Sprintf("commits_over_raft_%d", clients), bench.Median(rates), "1/s", "hashicorp/raft alone", bench.Median(library),
			"the same servers, log and links, with an entry for each change, which does nothing; ours share entries, so this is a peer and no floor")
	}
}

// syncRate is how often a second the disk has 512 bytes written over and synced, one time after
// the other.
func syncRate(t *testing.T) float64 {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "sync"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err = f.Write(make([]byte, 4<<20)); err == nil {
		err = f.Sync()
	}
	n, b, began := 0, make([]byte, 512), time.Now()
	for ; err == nil && time.Since(began) < time.Second; n++ {
		if _, err = f.WriteAt(b, int64(n%8192)*512); err == nil {
			err = syscall.Fdatasync(int(f.Fd()))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return float64(n) / time.Since(began).Seconds()
}

// replicas are three replicas in processes of their own.
type replicas struct {
	t      *testing.T
	all    []*replicaProcess
	fronts []string // where each answers calls, if it does
	cert   string   // the directory of a certificate that they trust
}

// replicaProcess is one of them. It is told how many clients to have and answers with a measured.
type replicaProcess struct {
	in  io.Writer
	out *bufio.Scanner
}

// measured is what a replica says; Leads is false where it cannot measure.
type measured struct {
	Leads        bool
	Count        int
	Took, Median time.Duration
	Failed       string
}

func (m measured) rate() float64 { return float64(m.Count) / m.Took.Seconds() }

// startReplicas founds a rack of three and starts them.
func startReplicas(t *testing.T, env ...string) *replicas {
	t.Helper()
	ca, err := auth.NewCA("bench", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	r, epoch := &replicas{t: t}, raftstore.NewEpoch("")
	var members raft.Configuration
	var files [][2]*os.File
	for i := range 3 {
		addr, f := listening(t)
		front, g := listening(t)
		files, r.fronts = append(files, [2]*os.File{f, g}), append(r.fronts, front)
		members.Servers = append(members.Servers, raft.Server{ID: replicaID(i), Address: raft.ServerAddress(addr)})
	}
	env = append(env, frontsEnv+"="+strings.Join(r.fronts, ","))
	for i, m := range members.Servers {
		dir := filepath.Join(t.TempDir(), string(m.ID))
		s := &server{net: newNetwork(1), id: string(m.ID), addr: m.Address, root: dir}
		err := s.found(members)
		if err == nil {
			err = raftstore.SetEpoch(s.dir(), epoch)
		}
		if err == nil {
			err = keepIdentity(ca, s.dir(), s.id)
		}
		if err != nil {
			t.Fatal(err)
		}
		r.cert = filepath.Join(s.dir(), "machine")
		r.all = append(r.all, startProcess(t, files[i], append(env, replicaEnv+"="+s.dir(), "SLIPWAY_CHAOS_ID="+s.id)...))
	}
	return r
}

func replicaID(i int) raft.ServerID { return raft.ServerID(fmt.Sprint("s", i)) }

// listening returns the address of a socket that listens, and its file for another process.
func listening(t *testing.T) (addr string, file *os.File) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if file, err = l.(*net.TCPListener).File(); err != nil {
		t.Fatal(err)
	}
	return l.Addr().String(), file
}

// keepIdentity makes the certificate of a server.
func keepIdentity(ca *auth.CA, dir, id string) error {
	key, request, err := identity.NewRequest()
	if err != nil {
		return err
	}
	name := identity.Name{Cluster: "bench", Role: identity.RoleServer, ID: id}
	chain, err := ca.Machine(time.Now(), time.Hour, name, []string{"127.0.0.1"}, request)
	if err != nil {
		return err
	}
	_, err = identity.Keep(filepath.Join(dir, "machine"), key, chain, ca.PEM())
	return err
}

// startProcess runs a replica in a process of its own, until t ends. The process gets the listeners: for other
// replicas, and for calls.
func startProcess(t *testing.T, listeners [2]*os.File, env ...string) *replicaProcess {
	t.Helper()
	defer listeners[0].Close()
	defer listeners[1].Close()
	cmd := exec.Command(os.Args[0], "-test.run", "^TestReplicaProcess$", "-test.timeout", "10m")
	cmd.Env = append(os.Environ(), env...)
	cmd.ExtraFiles, cmd.Stderr = listeners[:], os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close() // the process ends
		if err := cmd.Wait(); err != nil {
			t.Errorf("a replica with %v: %v", env, err)
		}
	})
	return &replicaProcess{in, bufio.NewScanner(out)}
}

// measure has so many clients write through whoever leads.
func (r *replicas) measure(clients int) measured {
	r.t.Helper()
	for deadline := time.Now().Add(calmMax); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) { // polls
		for _, p := range r.all {
			var got measured
			if _, err := fmt.Fprintln(p.in, clients); err != nil {
				r.t.Fatal(err)
			}
			if !p.out.Scan() {
				r.t.Fatalf("a replica has ended: %v", p.out.Err())
			}
			if err := json.Unmarshal(p.out.Bytes(), &got); err != nil {
				r.t.Fatalf("%v: %s", err, p.out.Bytes())
			}
			if got.Failed != "" {
				r.t.Fatal(got.Failed)
			}
			if got.Leads {
				return got
			}
		}
	}
	r.t.Fatalf("nobody leads within %s", calmMax)
	return measured{}
}

// TestReplicaProcess is one of the replicas above.
func TestReplicaProcess(t *testing.T) {
	dir := need.Parent(t, replicaEnv)
	debug.SetGCPercent(200) // as in a server
	open := openStore
	if os.Getenv(plainEnv) != "" {
		open = openPlain
	}
	r, err := open(dir, os.Getenv("SLIPWAY_CHAOS_ID"))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if answer := os.Getenv(answerEnv); answer != "" {
		stop, err := answerCalls(r.(plainReplica), dir, answer)
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
	}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var clients int
		if _, err := fmt.Sscan(in.Text(), &clients); err != nil {
			t.Fatal(err)
		}
		b, err := json.Marshal(commitLoad(r, clients))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(string(b))
	}
}

// commitLoad has clients write for a while, each its next change when the one before is applied.
func commitLoad(r written, clients int) measured {
	if !r.IsLeader() {
		return measured{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), calmMax)
	defer cancel()
	if err := r.prepare(ctx); err != nil {
		return measured{Failed: err.Error()}
	}
	var mu sync.Mutex
	var all []time.Duration
	var failed error
	var writing sync.WaitGroup
	began := time.Now()
	for c := range clients {
		writing.Go(func() {
			var times []time.Duration
			var err error
			for i := 0; err == nil && time.Since(began) < commitTime; i++ {
				at := time.Now()
				err = r.write(ctx, c+i, i%2 == 0)
				times = append(times, time.Since(at))
			}
			mu.Lock()
			defer mu.Unlock()
			all, failed = append(all, times...), errors.Join(failed, err)
		})
	}
	writing.Wait()
	if failed != nil {
		return measured{Failed: failed.Error()}
	}
	took := time.Since(began)
	slices.Sort(all)
	return measured{Leads: true, Count: len(all), Took: took, Median: all[len(all)/2]}
}
