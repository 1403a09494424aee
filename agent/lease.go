package agent

import (
	"context"
	"path/filepath"
	"time"

	"slipway/agent/leases"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/lease"
)

// Leases says where a node keeps its leases, and who enforces them besides the agent. Both fields may be nil.
type Leases struct {
	Book *leases.Book
	// StartGuard starts a leases.Guard on Book, unless one is running.
	StartGuard func() error
}

// leaseKeeper is the agent's side of leases.
type leaseKeeper struct {
	Leases
	urgent chan struct{} // capacity 1: renew now
	stale  chan struct{} // capacity 1: renew soon, because a database may have got standbys
}

func newLeaseKeeper(cfg Config) leaseKeeper {
	k := leaseKeeper{Leases: cfg.Leases, urgent: make(chan struct{}, 1), stale: make(chan struct{}, 1)}
	if k.Book == nil {
		k.Book = &leases.Book{Dir: filepath.Join(cfg.Dir, "leases"), Node: cfg.Node.ID,
			Clock: func() time.Duration { return time.Duration(cfg.Now().UnixNano()) }}
	}
	return k
}

// keepLeases renews the node's leases until ctx ends. A node that has none costs the leader nothing.
func (a *Agent) keepLeases(ctx context.Context) {
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.leases.stale:
			if due == nil {
				due = time.After(lease.RenewEvery)
			}
			continue
		case <-a.leases.urgent:
		case <-due:
		}
		due = time.After(lease.RenewEvery)
		if !a.renewLeases(ctx) {
			due = nil
		}
	}
}

// renewLeases renews once, and reports whether the node has exclusive processes, which need regular renewals.
func (a *Agent) renewLeases(ctx context.Context) (exclusive bool) {
	var ids []api.ProcessID
	var holders []*supervisor
	a.mu.Lock()
	for id, as := range a.assigned {
		if needsConsent(&as) && !as.Replicated && !a.states[id].State.Ended() {
			ids = append(ids, id)
			holders = append(holders, a.supervisors[id])
			exclusive = exclusive || as.Exclusive
		}
	}
	a.mu.Unlock()
	if len(ids) == 0 {
		return false
	}
	if err := a.leases.Book.Renew(ctx, pb.NewAgentsClient(a.cfg.Server), ids); err != nil && exclusive {
		a.log.Warn("leases not renewed", "err", err)
	}
	if a.leases.StartGuard != nil && len(a.leases.Book.Left()) > 0 {
		if err := a.leases.StartGuard(); err != nil {
			a.log.Error("lease guard not started", "err", err)
		}
	}
	for _, s := range holders {
		keepNewest(s.renewed, struct{}{})
	}
	return exclusive
}

// forgetLeases removes the leases of processes that the node no longer has.
func (a *Agent) forgetLeases(known map[api.ProcessID]bool) {
	for _, id := range a.leases.Book.Processes() {
		if !known[id] {
			a.forgetLease(id)
		}
	}
}

func (a *Agent) forgetLease(id api.ProcessID) {
	if err := a.leases.Book.Forget(id); err != nil {
		a.log.Warn("lease not removed", "process", id, "err", err)
	}
}

// readLease updates the lease of the process from the book, which the guard also writes.
func (f *loopState) readLease(ctx context.Context) {
	book := f.leases.Book
	if book == nil || !needsConsent(f.want) || f.local.Status.State.Ended() {
		return
	}
	if !f.leaseAsked {
		f.leaseAsked = true
		keepNewest(f.leases.urgent, struct{}{})
	}
	term, granted := book.Term(f.id)
	f.local.Lease = Lease{Awaited: f.want.Exclusive && !granted, Exempt: term.Exempt}
	if !granted || term.Exempt {
		return
	}
	f.local.Lease.Until = f.now().Add(term.Until - book.Clock())
	if a := f.want; f.local.Image && !f.signalNoted {
		f.signalNoted = true
		f.wg.Go(func() {
			if err := book.SetStopSignal(f.id, f.engine.StopSignal(ctx, a)); err != nil {
				f.log.Warn("the lease guard will use SIGTERM", "process", f.id, "err", err)
			}
		})
	}
}

// surrenderLease ends the lease before an end is reported, which the disk may fail to record.
func (f *loopState) surrenderLease() {
	if f.leases.Book == nil || !needsConsent(f.want) {
		return
	}
	if err := f.leases.Book.Surrender(f.id); err != nil {
		f.log.Warn("lease not surrendered", "process", f.id, "err", err)
	}
}

// termLapsed sends the stop signal to a process whose lease has expired. There is no time for its preStop command. If
// the node has a guard, only the guard sends the signal: many programs take a second one as an order to quit at once.
func (s *supervisor) termLapsed(ctx context.Context, a *api.Assignment) actionResult {
	if s.leases.StartGuard != nil {
		return actionResult{act: ActTerm}
	}
	return actionResult{act: ActTerm, err: s.term(ctx, a)}
}
