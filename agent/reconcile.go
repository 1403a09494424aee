package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"slipway/api"
)

// spawn starts the supervisor of a process.
func (a *Agent) spawn(ctx context.Context, as api.Assignment, l Local) {
	s := &supervisor{
		id: as.Process, engine: a.engine, observe: a.cfg.Observer, build: a.cfg.Builder, strays: a.strays,
		save: a.store.save, report: a.report, recordAction: a.metrics.recordAction, log: a.log, now: a.now,
		updates: make(chan assignmentUpdate, 1), exits: make(chan Exit, 1), stopReasons: make(chan string, 1),
		kills: make(chan partKill, 1), addresses: make(chan string, 1), renewed: make(chan struct{}, 1),
		leases: a.leases, ask: a.reports.ask, revived: a.noteRevived, atFault: a.nodeAtFault, halting: &a.halting,
	}
	a.mu.Lock()
	a.supervisors[as.Process], a.assigned[as.Process] = s, as
	a.mu.Unlock()
	a.spawned.Go(func() {
		defer a.pins.pin(as.Image.Ref())()
		defer a.pins.pin(as.InitImage.Ref())()
		parked := s.run(ctx, &as, l)
		if as.Kind == api.KindBuild {
			a.space.due.Store(true) // the cache has grown
		}
		if ctx.Err() != nil {
			return
		}
		a.mu.Lock()
		delete(a.supervisors, as.Process)
		delete(a.assigned, as.Process)
		delete(a.states, as.Process)
		delete(a.revived, string(as.Process))
		a.mu.Unlock()
		if parked {
			return
		}
		if needsConsent(&as) {
			a.forgetLease(as.Process)
		}
		a.cfg.Logs.CloseSystem(as.Process)
		if err := a.store.forget(as.Process); err != nil {
			a.log.Error("process not forgotten", "process", as.Process, "err", err)
		}
	})
}

// report queues a status for the servers.
func (a *Agent) report(id api.ProcessID, s api.ProcessReport) {
	a.mu.Lock()
	a.states[id] = s.ProcessStatus
	a.mu.Unlock()
	if s.State == api.StateFailed && s.Started.IsZero() {
		keepNewest(a.space.unstarted, struct{}{})
	}
	a.reports.add(id, s)
}

// assign queues the newest assignment set for reconcile.
func (a *Agent) assign(set api.AssignmentSet) { keepNewest(a.sets, set) }

// reconcile makes the supervisors match the newest set, and collects garbage every collectEvery.
func (a *Agent) reconcile(ctx context.Context) {
	collect := time.NewTicker(collectEvery)
	defer collect.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case set := <-a.sets:
			a.apply(ctx, set)
		case n := <-a.built:
			a.pullAhead(ctx, n)
		case <-collect.C:
			a.forgetLeases(a.known())
			if a.cfg.Collect != nil && !a.halting.Load() { // parked copies keep their addresses
				a.cfg.Collect(ctx, a.known())
			}
		}
	}
}

// apply starts supervisors for new processes and passes the new set on to all others.
func (a *Agent) apply(ctx context.Context, set api.AssignmentSet) {
	if a.closed.Load() {
		set.Assignments = nil
	}
	named := map[api.ProcessID]bool{}
	for _, as := range set.Assignments {
		named[as.Process] = true
		a.mu.Lock()
		s := a.supervisors[as.Process]
		if s != nil {
			as.Users = a.assigned[as.Process].Users // a process keeps its namespace, whatever new ones get
			a.assigned[as.Process] = as
		}
		a.mu.Unlock()
		if s == nil {
			a.spawn(ctx, as, Local{Status: api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown}})
			continue
		}
		keepNewest(s.updates, assignmentUpdate{assignment: &as})
	}
	a.mu.Lock()
	var gone []*supervisor
	for id, s := range a.supervisors {
		if !named[id] {
			gone = append(gone, s)
		}
	}
	a.mu.Unlock()
	if len(gone) > 0 {
		a.awaitRoutes(ctx)
	}
	for _, s := range gone {
		keepNewest(s.updates, assignmentUpdate{})
	}
}

func (a *Agent) known() map[api.ProcessID]bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := make(map[api.ProcessID]bool, len(a.supervisors))
	for id := range a.supervisors {
		out[id] = true
	}
	return out
}

// Assignments returns the assignments of the node, sorted by process ID.
func (a *Agent) Assignments() []api.Assignment {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := slices.Collect(maps.Values(a.assigned))
	slices.SortFunc(out, func(x, y api.Assignment) int { return cmp.Compare(x.Process, y.Process) })
	return out
}

// StopProcess ends a process that the servers still want, because it fills the disk.
func (a *Agent) StopProcess(id api.ProcessID, reason string) {
	a.mu.Lock()
	s := a.supervisors[id]
	a.mu.Unlock()
	if s != nil {
		s.stop(reason)
	}
}
