package router

import (
	"cmp"
	"context"
	"slices"
	"time"

	"slipway/agent/router/routes"
	"slipway/agent/router/targets"
	"slipway/api"
)

// retireLocked retires the targets that the new table does not have. A request that then tries to acquire one of them
// uses the new table instead.
func (r *Router) retireLocked(next *routes.Table, now time.Time) {
	for id, tg := range r.known {
		if _, named := next.Targets[id]; named || tg.IsRetired() {
			continue
		}
		tg.Retire()
		r.drains[tg] = now.Add(tg.Drain)
	}
}

// awaitedEvery is how often an awaited target is searched for requests that have become tunnels meanwhile.
const awaitedEvery = 250 * time.Millisecond

// awaitLocked marks the targets of the old table whose service has no others now, and holds its requests. Their tunnels
// close at once: these never end by themselves, so all clients would wait for the drain limit.
func awaitLocked(old, next *routes.Table) {
	if len(next.Asleep) == 0 {
		return
	}
	last := map[api.ProcessID]bool{}
	for _, route := range old.Spec.Routes {
		if next.Asleep[route.Key] != nil {
			for _, t := range route.Targets {
				last[t.Process] = true
			}
		}
	}
	for id, tg := range old.Targets {
		tg.Awaited = last[id.Process]
	}
}

// reviveLocked registers the targets of the new table. Those that were draining get requests again.
func (r *Router) reviveLocked(next *routes.Table) {
	for id, tg := range next.Targets {
		tg.Drain, tg.Awaited = next.Drains[id], false
		r.known[id] = tg
		if tg.IsRetired() {
			tg.Revive()
			delete(r.drains, tg)
		}
	}
}

// drainLoop removes retired targets. It wakes when one has no more open requests, and at the next drain deadline.
func (r *Router) drainLoop(ctx context.Context) error {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		if next := r.removeDrained(time.Now()); !next.IsZero() {
			timer.Reset(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-r.drainWake:
		case <-timer.C:
		}
	}
}

// removeDrained removes the targets that have drained or reached their deadline. It returns the earliest deadline of
// the others, or zero if there are none.
func (r *Router) removeDrained(now time.Time) (next time.Time) {
	var over, awaited []*targets.Target
	r.mu.Lock()
	for tg, limit := range r.drains {
		switch {
		case tg.InFlight() == 0:
			r.logger.Info("target drained", "process", tg.ID.Process)
		case !now.Before(limit):
			r.logger.Warn("target reached its drain limit", "process", tg.ID.Process, "in_flight", tg.InFlight())
		default:
			if tg.Awaited {
				awaited, limit = append(awaited, tg), now.Add(min(awaitedEvery, limit.Sub(now)))
			}
			if next.IsZero() || limit.Before(next) {
				next = limit
			}
			continue
		}
		delete(r.drains, tg)
		delete(r.known, tg.ID)
		over = append(over, tg)
	}
	r.mu.Unlock()
	for _, tg := range awaited {
		tg.CloseTunnels()
	}
	for _, tg := range over {
		tg.CloseTunnels()
		tg.Sweep(now.Add(time.Hour))
	}
	if len(over) > 0 {
		r.changed()
	}
	return next
}

// draining lists the processes that are no longer in the table but have open requests, sorted.
func (r *Router) draining() []api.DrainingTarget {
	r.mu.Lock()
	counts := make(map[api.ProcessID]int, len(r.drains))
	for tg := range r.drains {
		if n := tg.InFlight(); n > 0 {
			counts[tg.ID.Process] += n
		}
	}
	r.mu.Unlock()
	r.balancers.Draining(counts)
	for _, d := range r.predecessorDraining() {
		counts[d.Process] += d.InFlight
	}
	list := make([]api.DrainingTarget, 0, len(counts))
	for process, n := range counts {
		list = append(list, api.DrainingTarget{Process: process, InFlight: n})
	}
	slices.SortFunc(list, func(a, b api.DrainingTarget) int { return cmp.Compare(a.Process, b.Process) })
	return list
}
