package firewall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/network"
	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/isolation"
	"slipway/internal/writebehind"
)

const (
	// repairEvery is how long the tables may be missing, for example after the reload of another firewall.
	repairEvery = time.Second
	// countEvery is how often the counts of the kernel and of the router are collected.
	countEvery = 10 * time.Second
	// releaseMax is how long a process waits until the rack knows that the last one with its address has ended.
	releaseMax = 30 * time.Second
	// fileMax is how long a new policy waits for the disk.
	fileMax = 100 * time.Millisecond
)

// Config configures a Firewall.
type Config struct {
	Bridge          string
	Subnet, Network netip.Prefix // of the processes of the node, and of all
	Addr            netip.Addr   // of the node
	// Dir keeps the table and the calls across restarts.
	Dir string
	// RouterCalls takes what the gate of the router has counted; may be nil.
	RouterCalls func(context.Context) ([]isolation.Count, error)
	Log         *slog.Logger
}

// TableFile returns the file in a Config.Dir that an isolation.Gate reads.
func TableFile(dir string) string { return filepath.Join(dir, "isolation.json") }

// Process is a process of the node.
type Process struct {
	network.Port
	Key api.ServiceKey
	// NoMail closes the mail ports outside the rack for the process.
	NoMail bool
	// Helper means that the rack runs it beside a database, such as to copy that to AWS. It reaches the internet even if
	// the database is isolated.
	Helper bool
}

// Firewall is that of one node.
type Firewall struct {
	cfg    Config
	unable error // why the kernel cannot do it; nil if it can

	mu      sync.Mutex
	kernel  kernel
	told    isolation.Table // by the servers
	changed chan struct{}   // is closed and replaced when told changes
	locals  map[api.ProcessID]Process
	probes  []netip.Addr // see AdmitProbe
	numbers numbers
	// table is told, with locals in place of the processes in the subnet. The kernel has its contents, and the file has
	// saved.
	table    isolation.Table
	contents contents
	saved    []byte // only the writes in disk use it
	disk     writebehind.Queue
	unsaved  atomic.Bool // the last write has failed, so the router does not have table
	// listed has the service for which each address of the subnet was last queued for the file.
	listed map[netip.Addr]api.ServiceKey
	ledger ledger
}

// Open returns a firewall with the table that the last one had. It changes no rules before Start.
func Open(ctx context.Context, cfg Config) (*Firewall, error) {
	f := &Firewall{cfg: cfg, kernel: kernel{bridge: cfg.Bridge}, changed: make(chan struct{}), numbers: numbers{},
		locals: map[api.ProcessID]Process{}}
	told, err := isolation.ReadTable(TableFile(cfg.Dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Log.Error("all apps are closed until a server answers", "err", err)
		told.Policy.Closed = true
	}
	f.told, f.told.Network, f.told.SubnetBits = told, cfg.Network, cfg.Subnet.Bits()
	f.listed = told.Owners()
	maps.DeleteFunc(f.listed, func(a netip.Addr, _ api.ServiceKey) bool { return !cfg.Subnet.Contains(a) })
	f.saved, _ = os.ReadFile(TableFile(cfg.Dir)) // without one, the first table is written
	f.unable = f.kernel.prepare(ctx, &f.told)
	if f.unable != nil && ctx.Err() == nil {
		cfg.Log.Warn("this node cannot keep apps apart", "err", f.unable)
	}
	f.ledger.load(filepath.Join(cfg.Dir, "calls.json"), cfg.Log)
	return f, ctx.Err()
}

// Unable returns why the node cannot keep apps apart; nil if it can. Its firewall then does nothing.
func (f *Firewall) Unable() error { return f.unable }

// Start writes the rules, for the processes that the node has already. Connections go on.
func (f *Firewall) Start(ctx context.Context, processes map[api.ProcessID]Process) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.Copy(f.locals, processes)
	t := f.merged()
	f.ledger.own(t.Owners(), f.locals) // for what was counted while no agent ran
	defer f.awaitFile(ctx)
	return f.enforce(ctx)
}

// Set enforces a policy of the servers, with the addresses by the names that they use.
func (f *Firewall) Set(ctx context.Context, p isolation.Policy, addresses map[string][]netip.AddrPort) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := isolation.Table{Policy: p, Network: f.told.Network, SubnetBits: f.told.SubnetBits,
		Processes: make(map[api.ServiceKey][]netip.Addr, len(addresses))}
	for name, endpoints := range addresses {
		addrs := make([]netip.Addr, 0, len(endpoints))
		for _, e := range endpoints {
			if e.Addr() != f.cfg.Addr {
				addrs = append(addrs, e.Addr())
			}
		}
		switch key := (api.ServiceKey{}); {
		case name == isolation.NodesName:
			t.Nodes = addrs
		case name == isolation.AwayName:
			t.Away = addrs
		case name == isolation.CheckingName:
			t.Checking = addrs
		case key.UnmarshalText([]byte(name)) == nil:
			t.Processes[key] = addrs
		}
	}
	if !reflect.DeepEqual(p, f.told.Policy) {
		defer f.awaitFile(ctx)
	}
	f.told = t
	close(f.changed)
	f.changed = make(chan struct{})
	return f.enforce(ctx)
}

// MustAnnounce reports whether other nodes must know a process of this one before it can call theirs.
func (f *Firewall) MustAnnounce() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.told.Policy.Guards() && !slices.Contains(f.told.Checking, f.cfg.Subnet.Addr())
}

// App returns what the policy says about an app.
func (f *Firewall) App(name api.AppName) isolation.App {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.told.Policy.Apps[name]
}

// Add returns when the rules hold for a process that is about to start. While the servers list its address for another
// service, it waits: other nodes would take it for a process of that one.
func (f *Firewall) Add(ctx context.Context, id api.ProcessID, p Process) error {
	limit := time.NewTimer(releaseMax)
	defer limit.Stop()
	for {
		changed, err := f.add(ctx, id, p)
		if errors.Is(err, writebehind.ErrPending) {
			return f.disk.Flush(ctx)
		}
		if changed == nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			return api.Errorf(api.CodeUnavailable, "the rack still lists address %s for an earlier process", p.Addr)
		}
	}
}

// add adds a process, or returns what to wait for. A router waits for an address that it does not know, so the process
// must wait for the file only if that may list its address for another service, or cannot be written.
func (f *Firewall) add(ctx context.Context, id api.ProcessID, p Process) (changed <-chan struct{}, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, addrs := range f.told.Processes {
		if key != p.Key && slices.Contains(addrs, p.Addr) {
			return f.changed, nil
		}
	}
	maps.DeleteFunc(f.locals, func(_ api.ProcessID, old Process) bool { return old.Addr == p.Addr })
	f.locals[id] = p
	was, reused := f.listed[p.Addr]
	if err := f.enforce(ctx); err != nil || !f.table.Policy.Guards() {
		return nil, err
	}
	if reused && was != p.Key || f.unsaved.Load() {
		return nil, writebehind.ErrPending
	}
	return nil, nil
}

// Remove forgets a process that has no network any more.
func (f *Firewall) Remove(ctx context.Context, id api.ProcessID) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.locals[id]; !known {
		return nil
	}
	delete(f.locals, id)
	return f.enforce(ctx)
}

// AdmitProbe lets the addresses of the probe container call each other, and nothing else, until its next call. They
// belong to no app, so they would be refused while anything is closed.
func (f *Firewall) AdmitProbe(ctx context.Context, addrs ...netip.Addr) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.told.Policy.Guards() {
		addrs = nil
	}
	if slices.Equal(addrs, f.probes) {
		return nil
	}
	f.probes = addrs
	return f.enforce(ctx)
}

// merged returns what the servers have told, with what the node knows better: its own processes.
func (f *Firewall) merged() isolation.Table {
	t := f.told
	if !t.Policy.Guards() {
		return isolation.Table{Network: t.Network, SubnetBits: t.SubnetBits}
	}
	if !t.Policy.Restricts() {
		t.Away = nil // its router and host ports may still work, and nothing is closed there that an old table opens
	}
	t.Processes = make(map[api.ServiceKey][]netip.Addr, len(f.told.Processes))
	for key, addrs := range f.told.Processes {
		if slices.ContainsFunc(addrs, f.cfg.Subnet.Contains) {
			addrs = slices.DeleteFunc(slices.Clone(addrs), f.cfg.Subnet.Contains)
		}
		t.Processes[key] = addrs
	}
	for _, id := range slices.Sorted(maps.Keys(f.locals)) {
		p := f.locals[id]
		t.Processes[p.Key] = append(slices.Clip(t.Processes[p.Key]), p.Addr)
	}
	return t
}

// enforce gives the kernel and the file what is known now.
func (f *Firewall) enforce(ctx context.Context) error {
	t := f.merged()
	owners := t.Owners()
	if f.ledger.reused(owners, f.locals) {
		f.count(ctx) // while the address still means the earlier process
	}
	f.ledger.own(owners, f.locals)
	if f.unable == nil {
		want := contentsOf(&t, owners, f.locals, f.numbers)
		for _, addr := range f.probes {
			want.others[element{set: setProbes, addr: addr}] = true
		}
		if err := f.write(ctx, &t, want); err != nil {
			return fmt.Errorf("write who may call whom: %w", err)
		}
	}
	f.table = t
	f.save()
	return nil
}

// save queues the table for its file. A failure keeps new processes from starting while anything is closed, but the
// agent goes on: on a full disk it must still stop processes, and on one that hangs it must still take route tables.
func (f *Firewall) save() {
	for _, p := range f.locals {
		f.listed[p.Addr] = p.Key
	}
	table, file := f.table, TableFile(f.cfg.Dir)
	f.disk.Go("table", func() error {
		doc, err := json.Marshal(table)
		if err == nil && !slices.Equal(doc, f.saved) {
			if err = durable.WriteFile(file, doc); err == nil {
				f.saved = doc
			}
		}
		f.unsaved.Store(err != nil)
		return err
	})
}

// awaitFile gives the disk a moment, so that the router has a new policy before the routes that come with it.
func (f *Firewall) awaitFile(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, fileMax)
	defer cancel()
	_ = f.disk.Flush(ctx) // repair tries again
}

// write changes the elements that differ. It replaces the tables only if that is not possible.
func (f *Firewall) write(ctx context.Context, t *isolation.Table, want contents) error {
	if f.kernel.conn != nil && t.Policy.Guards() == f.table.Policy.Guards() &&
		t.Policy.ByDefault == f.table.Policy.ByDefault {
		remove, add := f.contents.changesTo(want)
		if n := len(remove) + len(add); n == 0 || n <= changeMax && f.kernel.change(remove, add) == nil {
			f.contents = want
			return nil
		}
	}
	f.count(ctx)
	_, all := contents{}.changesTo(want)
	// A transaction that is killed may still happen, so it runs to its end.
	if err := f.kernel.replace(context.WithoutCancel(ctx), t, all); err != nil {
		return err
	}
	f.contents = want
	f.ledger.restart()
	return nil
}

// Run repairs the rules and collects the counts until ctx ends. The rules stay.
func (f *Firewall) Run(ctx context.Context) {
	defer f.Close()
	if f.unable != nil {
		return
	}
	repair, count := time.NewTicker(repairEvery), time.NewTicker(countEvery)
	defer repair.Stop()
	defer count.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-repair.C:
			if err := f.repair(ctx); err != nil && ctx.Err() == nil {
				f.cfg.Log.Error("rules between apps not repaired", "err", err)
			}
		case <-count.C:
			f.mu.Lock()
			f.count(ctx)
			f.mu.Unlock()
		}
	}
}

// repair writes the tables again if somebody has removed or replaced them.
func (f *Firewall) repair(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unsaved.Load() {
		f.save()
	}
	if f.kernel.intact() {
		return nil
	}
	f.kernel.close()
	if err := f.enforce(ctx); err != nil {
		return err
	}
	f.cfg.Log.Warn("rules between apps written again: somebody had flushed or changed them")
	return nil
}

// Close releases the socket of the firewall. The rules stay.
func (f *Firewall) Close() {
	f.disk.Finish()
	f.ledger.disk.Finish()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.kernel.close()
}

// Report returns what the node enforces, and the calls until now.
func (f *Firewall) Report(ctx context.Context) (isolation.Report, error) {
	if f.unable != nil {
		return isolation.Report{}, f.unable
	}
	if err := f.repair(ctx); err != nil {
		return isolation.Report{}, err
	}
	if err := f.disk.Flush(ctx); err != nil {
		return isolation.Report{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.collect(ctx); err != nil && f.table.Policy.Guards() && !errors.Is(err, context.DeadlineExceeded) {
		return isolation.Report{}, fmt.Errorf("its router does not confirm the rules: %w", err)
	}
	return isolation.Report{Policy: f.table.Policy.Digest(), Calls: f.ledger.list()}, nil
}

// SetNames takes the names of the rack. They tell whose an address is while nothing is closed.
func (f *Firewall) SetNames(names map[string][]netip.AddrPort) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ledger.names = names
}

// routerMax limits the wait for the counts of the router.
const routerMax = time.Second

// count is collect for callers that do not need the router: the agent says elsewhere that it does not answer.
func (f *Firewall) count(ctx context.Context) { _ = f.collect(ctx) }

// collect adds to the ledger what the kernel and the router have counted. Its error is that of the router.
func (f *Firewall) collect(ctx context.Context) (routerErr error) {
	var routed []isolation.Count
	if f.cfg.RouterCalls != nil {
		ctx, cancel := context.WithTimeout(ctx, routerMax)
		defer cancel()
		routed, routerErr = f.cfg.RouterCalls(ctx)
	}
	if err := f.ledger.add(f.kernel.counts(), routed, time.Now()); err != nil {
		f.cfg.Log.Warn("calls between apps not saved", "err", err)
	}
	return routerErr
}
