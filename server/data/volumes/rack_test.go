package volumes

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/agent/files"
	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/blobs/vault"
	"slipway/server/data/helper"
	"slipway/server/term"
)

var web = api.ServiceKey{App: "shop", Service: "web"}

// rack has a real state and the real code of two agents on real directories. The service web has its volume on n1, and no
// process in the state.
type rack struct {
	*statetest.Rack
	t     *testing.T
	dir   string
	nodes map[api.NodeID]*files.Node
	vault *memoryVault
	cfg   Config

	mu sync.Mutex
	// starting is for how many more looks of the agent its process does not run yet.
	starting atomic.Int32
	// freeze, if set, freezes the one process that has the volume. before is called for each command of the leader.
	freeze func() (thaw func() error)
	before func(state.Command)
}

func newRack(t *testing.T) *rack {
	r := &rack{Rack: statetest.NewWith(t, statetest.Options{Clock: time.Now}), t: t, dir: t.TempDir(), nodes: map[api.NodeID]*files.Node{},
		vault: &memoryVault{files: map[string][]byte{}, free: 100 * api.GiB}}
	r.cfg = Config{Store: r, Agents: r, Vault: r.vault, Rand: rand.Uint64, Now: time.Now, Log: slog.New(slog.DiscardHandler)}
	r.Must(state.CreateApp{App: api.App{Name: web.App}})
	for _, id := range []api.NodeID{"n1", "n2"} {
		r.Must(state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
		r.agent(id, 0)
	}
	spec := api.ServiceSpec{Name: web.Service, Backups: 2, Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: web.App, Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: web.App, Release: "R1"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}}},
		state.SetWant{Key: web, Want: []api.Want{{Release: "R1", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: web, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p1": {State: api.StateExited, Started: time.Now()}}))
	r.check(os.MkdirAll(r.data(), 0o755))
	return r
}

// agent gives a node an agent that freezes for at most some time.
func (r *rack) agent(id api.NodeID, freezeMax time.Duration) {
	r.nodes[id] = files.New(files.Config{Dir: filepath.Join(r.dir, string(id)), Freezer: r, FreezeMax: freezeMax,
		Starting: func(api.ProcessID) bool { return r.starting.Add(-1) > 0 },
		Users: func(string) []api.ProcessID {
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.freeze == nil {
				return nil
			}
			return []api.ProcessID{"p1"}
		}})
}

// lead runs a leader until the test ends, or stop is called.
func (r *rack) lead() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, r.cfg) }()
	stop = sync.OnceFunc(func() { cancel(); r.check(<-ended) })
	r.t.Cleanup(stop)
	return stop
}

func (r *rack) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rack) Propose(_ context.Context, e state.Entry) (state.Result, error) {
	if r.before != nil {
		r.before(e.Command)
	}
	return r.Apply(e), nil
}

func (r *rack) Freeze(context.Context, api.ProcessID, time.Duration) (func() error, error) {
	r.mu.Lock()
	freeze := r.freeze
	r.mu.Unlock()
	thaw := freeze()
	if r.starting.Load() > 0 {
		return nil, api.Errorf(api.CodeNotFound, "the container has no live process")
	}
	return thaw, nil
}

func (r *rack) Thaw(api.ProcessID) error { return nil }

// runs says whether a process has the volume: nil for none.
func (r *rack) runs(freeze func() (thaw func() error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.freeze = freeze
}

// end is one end of a stream.
type end struct {
	ctx     context.Context
	in, out chan *pb.Frame
}

func (e end) Send(f *pb.Frame) error {
	select {
	case e.out <- f:
		return nil
	case <-e.ctx.Done():
		return e.ctx.Err()
	}
}

func (e end) Recv() (*pb.Frame, error) {
	select {
	case f := <-e.in:
		return f, nil
	case <-e.ctx.Done():
		return nil, e.ctx.Err()
	}
}

// OpenStream serves a stream as an agent does. A node without one answers as version 0.2.
func (r *rack) OpenStream(ctx context.Context, node api.NodeID, open *pb.Open) (helper.Stream, error) {
	up, down, served := make(chan *pb.Frame), make(chan *pb.Frame), make(chan struct{})
	r.t.Cleanup(func() { <-served })
	go func() {
		defer close(served)
		agent := end{ctx, down, up}
		var err error = api.Errorf(api.CodeInvalid, "session kind %q is not known to this agent", open.Kind)
		if n := r.nodes[node]; n != nil {
			err = n.Serve(ctx, open, agent)
		}
		if err != nil {
			_ = agent.Send(&pb.Frame{Kind: &pb.Frame_Failure{Failure: &pb.Failure{Code: string(api.CodeOf(err)), Message: err.Error()}}})
		}
		for ctx.Err() == nil {
			_, _ = agent.Recv()
		}
	}()
	return end{ctx, up, down}, nil
}

func (r *rack) record() *api.VolumeRecord { return r.View().VolumesOf(web)[0] }

// data returns the directory of the volume in use.
func (r *rack) data() string {
	g := r.record().Current
	return filepath.Join(r.dir, string(g.Node), g.Directory, "web", "data")
}

func (r *rack) write(name string, contents []byte) {
	r.t.Helper()
	r.check(os.MkdirAll(filepath.Dir(filepath.Join(r.data(), name)), 0o755))
	r.check(os.WriteFile(filepath.Join(r.data(), name), contents, 0o644))
}

// do proposes a command, and waits until the leader has nothing more to do.
func (r *rack) do(cmd state.Command) *api.VolumeRecord {
	r.t.Helper()
	r.Must(cmd)
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*time.Minute)
	defer cancel()
	_, err := term.Await(ctx, r.cfg.Store, func(v *state.View) bool { return len(slices.Collect(v.BusyVolumes())) == 0 })
	r.check(err)
	return r.record()
}

func ids() *api.IDs { return api.NewIDs(rand.Uint64()) }

func (r *rack) backUp(want api.BackupStatus) api.VolumeBackup {
	r.t.Helper()
	b := r.do(state.BeginVolumeBackup{App: web.App, Volume: r.record().ID, Backup: ids().Backup()}).Backups[0]
	if b.Status != want {
		r.t.Fatalf("the backup is not %s: %+v", want, b)
	}
	return b
}

func (r *rack) restore() {
	r.t.Helper()
	if last := r.do(state.RestoreNewest(r.record(), ids().Suffix())).Restore; last.Status != api.RestoreDone {
		r.t.Fatalf("the restore: %+v", last)
	}
}

func (r *rack) move() *api.VolumeMove {
	r.t.Helper()
	return r.do(state.BeginMove{App: web.App, Volume: r.record().ID, Suffix: ids().Suffix()}).Move
}

// memoryVault is a Vault.
type memoryVault struct {
	mu    sync.Mutex
	files map[string][]byte
	free  api.Bytes
}

func (v *memoryVault) Put(_ context.Context, name string, r io.Reader) (vault.File, error) {
	contents, err := io.ReadAll(r)
	v.mu.Lock()
	defer v.mu.Unlock()
	if _, taken := v.files[name]; taken || err != nil {
		return vault.File{}, fmt.Errorf("put %s: taken %v: %w", name, taken, err)
	}
	v.files[name] = contents
	return vault.File{Name: name, Size: api.Bytes(len(contents))}, nil
}

func (v *memoryVault) Get(_ context.Context, name string) (io.ReadCloser, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	contents, ok := v.files[name]
	if !ok {
		return nil, api.Errorf(api.CodeNotFound, "the vault does not have %s", name)
	}
	return io.NopCloser(bytes.NewReader(contents)), nil
}

func (v *memoryVault) List(_ context.Context, folder string) (all []vault.File, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(v.files)) {
		if strings.HasPrefix(name, folder+"/") {
			all = append(all, vault.File{Name: name, Size: api.Bytes(len(v.files[name]))})
		}
	}
	return all, nil
}

func (v *memoryVault) Remove(_ context.Context, names ...string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, name := range names {
		delete(v.files, name)
	}
	return nil
}

func (v *memoryVault) Free() (api.Bytes, error) { return v.free, nil }

// size returns the length of all files.
func (v *memoryVault) size() (total api.Bytes) {
	all, _ := v.List(context.Background(), folder)
	for _, f := range all {
		total += f.Size
	}
	return total
}
