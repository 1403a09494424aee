package floating

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"slipway/api"
)

// A router counts as unhealthy after checksMax checks in a row have failed.
const (
	checkEvery = 500 * time.Millisecond
	checkMax   = 2 * time.Second
	checksMax  = 4
)

// Config configures a Keeper.
type Config struct {
	Dir string // for state that a reboot removes
	// Router asks the router of the node, and Listens is the address at which it listens.
	Router  func(context.Context) (api.RouterStatus, error)
	Listens netip.Addr
	// Outdated reports whether the servers keep other routers up to date, but not this one. It may be nil.
	Outdated func() bool
	Log      *slog.Logger
}

// Keeper keeps the floating addresses of a node. It does nothing while the rack has none and no DNS name.
type Keeper struct {
	cfg       Config
	wake      chan struct{} // capacity 1: there is a new table
	addresses map[netip.Addr]*address

	mu       sync.Mutex
	floating []api.FloatingAddress
	watched  bool
	report   *api.EdgeReport
	router   *string // why it does not serve, or ""; nil while that is unknown
}

// New returns a Keeper. The caller must call Run.
func New(cfg Config) *Keeper {
	return &Keeper{cfg: cfg, wake: make(chan struct{}, 1), addresses: map[netip.Addr]*address{}}
}

// Set takes what a route table says.
func (k *Keeper) Set(t *api.RouteTable) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.floating, k.watched = t.Floating, t.Watched
	select {
	case k.wake <- struct{}{}:
	default: // it was woken already
	}
}

// Report returns what the leader has to know; nil while that is unknown.
func (k *Keeper) Report() *api.EdgeReport {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.report
}

// Run keeps the addresses of a node until ctx ends, and calls changed when there is a new report. The addresses then
// stay until their lease ends.
func (k *Keeper) Run(ctx context.Context, node api.NodeID, changed func()) {
	for {
		select {
		case <-ctx.Done():
			for _, a := range k.addresses {
				a.drop(ctx)
			}
			return
		case <-k.wake:
		}
		k.keep(ctx, node, changed)
	}
}

// keep works as long as there is anything to do.
func (k *Keeper) keep(ctx context.Context, node api.NodeID, changed func()) {
	var checks sync.WaitGroup
	defer checks.Wait()
	checking, stop := context.WithCancel(ctx)
	defer stop()
	for started := false; ctx.Err() == nil; sleep(ctx, tick) {
		k.mu.Lock()
		floating, needed, router := k.floating, k.watched || len(k.floating) > 0, k.router
		k.mu.Unlock()
		switch {
		case !needed:
			k.tell(k.step(ctx, node, nil, ""), changed)
			return
		case !started:
			started = true
			checks.Go(func() { k.checkRouter(checking) })
		case router != nil:
			k.tell(k.step(ctx, node, floating, *router), changed)
		}
	}
}

// step lets one tick pass for all addresses. router says why the router does not serve.
func (k *Keeper) step(ctx context.Context, node api.NodeID, all []api.FloatingAddress, router string) api.EdgeReport {
	report, tables, kept := api.EdgeReport{RouterProblem: router}, rules{k.cfg.Dir}, map[netip.Addr]*address{}
	if router == "" && !k.cfg.Listens.IsUnspecified() {
		router = fmt.Sprintf("its router listens only at %s; start the agent with --router-host 0.0.0.0", k.cfg.Listens)
	}
	for _, f := range all {
		addr, err := netip.ParseAddr(f.Addr)
		if err != nil {
			continue // the servers have checked it
		}
		if kept[addr] = k.addresses[addr]; kept[addr] == nil {
			kept[addr] = &address{addr: addr, rules: tables, log: k.cfg.Log.With("address", f.Addr)}
		}
		report.Floating = append(report.Floating, kept[addr].step(ctx, orderFor(node, f), router))
	}
	for addr, a := range k.addresses {
		if kept[addr] == nil {
			a.drop(ctx)
		}
	}
	k.addresses = kept
	for _, addr := range tables.addresses() { // an earlier agent may have left some
		if a := kept[addr]; a == nil || a.kernel == away {
			if err := tables.set(ctx, addr, ""); err != nil {
				k.cfg.Log.Debug("rules of a floating address not removed", "address", addr, "err", err)
			}
		}
	}
	return report
}

func (k *Keeper) tell(report api.EdgeReport, changed func()) {
	k.mu.Lock()
	news := k.report == nil || !k.report.Equal(report)
	k.report = &report
	k.mu.Unlock()
	if news {
		changed()
	}
}

// checkRouter asks the router again and again, until ctx ends.
func (k *Keeper) checkRouter(ctx context.Context) {
	set := func(problem *string) {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.router = problem
	}
	defer set(nil)
	for failed := 0; ctx.Err() == nil; sleep(ctx, checkEvery) {
		asking, cancel := context.WithTimeout(ctx, checkMax)
		status, err := k.cfg.Router(asking)
		cancel()
		switch failed++; {
		case err == nil && k.cfg.Outdated != nil && k.cfg.Outdated():
			set(new("its router has an outdated route table"))
		case err == nil && status.Version > 0:
			failed = 0
			set(new(""))
		case failed < checksMax || ctx.Err() != nil:
		case err != nil:
			set(new("its router does not answer"))
		default:
			set(new("its router has no routes"))
		}
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
