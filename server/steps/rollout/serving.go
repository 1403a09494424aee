package rollout

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// oldCopies returns what is wanted of the releases that a service leaves, at most needed copies in all. Working copies
// come first. The serving release gets the rest, so the scheduler replaces its crashed copies, keeps those that fail
// a health check, and follows its scale until successors are ready.
func (p *pass) oldCopies(svc *api.Service, release api.ReleaseID, t tally, b bounds, needed int) []api.Want {
	old := slices.Clone(t.others)
	for i, w := range old {
		old[i].Count = min(w.Count, needed, t.workingOf[w.Release])
		needed -= old[i].Count
	}
	needed -= t.staleWorking
	if i, spec := p.serving(svc, release, t); spec != nil && needed > 0 && !p.displacesUnready(svc, release, t, b) {
		limit := t.others[i].Count
		if !t.unplaced() { // otherwise the old release would take back the room that it has just made
			free := b.n + b.Surge - t.wanted - total(t.others)
			limit = max(limit, min(limit+free, p.scale(svc, spec)))
		}
		old[i].Count = min(old[i].Count+needed, limit)
	}
	return slices.DeleteFunc(old, func(w api.Want) bool { return w.Count == 0 })
}

// stopUnreadyFirst chooses which copies of a stateful service stop when fewer of its old releases are wanted. The
// scheduler would take the last ones, and so cost a cluster a second member if an earlier one is down.
func (p *pass) stopUnreadyFirst(svc *api.Service, before, after []api.Want) {
	for _, w := range before {
		running := slices.DeleteFunc(slices.Collect(p.v.LiveOf(svc.Key)), func(q *api.Process) bool {
			return q.Release != w.Release || !q.HoldsSlot()
		})
		surplus := len(running)
		if i := slices.IndexFunc(after, func(kept api.Want) bool { return kept.Release == w.Release }); i >= 0 {
			surplus -= after[i].Count
		}
		for _, q := range running {
			if surplus > 0 && !q.Ready {
				surplus--
				p.stops = append(p.stops,
					state.StopProcess{Process: q.ID, Cause: api.StopDeployment, Reason: "it is not ready, so it is replaced first"})
			}
		}
	}
}

// serving returns the index in t.others of the release that clients depend on, and the spec with its scale. The spec
// is nil if no old release may start copies.
func (p *pass) serving(svc *api.Service, release api.ReleaseID, t tally) (int, *api.ServiceSpec) {
	name, scaledBy := svc.Key.Service, p.app.Release
	i := slices.IndexFunc(t.others, func(w api.Want) bool { return p.v.SameProcesses(w.Release, p.app.Release, name) })
	if i < 0 && t.ready+t.keptUnready == 0 && name != p.failed {
		// A deployment has replaced this service, and was then superseded, cancelled, or failed for another service.
		if i = slices.IndexFunc(t.others, func(w api.Want) bool { return p.hasServed(svc, w.Release) }); i >= 0 {
			scaledBy = t.others[i].Release
		}
	}
	if i < 0 || p.v.SameProcesses(t.others[i].Release, release, name) { // a restart: new copies are the repair
		return 0, nil
	}
	spec, ok := p.v.Spec(scaledBy, name)
	if !ok || spec.Singleton { // no successor could start beside it
		return 0, nil
	}
	return i, spec
}

// hasServed reports whether a copy of a release has ever been ready.
func (p *pass) hasServed(svc *api.Service, release api.ReleaseID) bool {
	for q := range p.v.ProcessesOf(svc.Key) {
		if q.Kind == api.KindService && q.Release == release && !q.ReadyAt.IsZero() {
			return true
		}
	}
	return false
}

// displacesUnready reports whether old copies that are not ready must make room. Without this, a broken release could
// block the deployment that fixes it.
func (p *pass) displacesUnready(svc *api.Service, release api.ReleaseID, t tally, b bounds) bool {
	downAtStart := t.wanted == 0 && len(t.workingOf) == 0
	return b.Surge == 0 && downAtStart || p.claimsRoom(svc, release, t)
}

// rescaled returns what is wanted of a service that stays on the active release for now, such as while a hook runs.
// next is its spec in the coming release, or nil if that removes it. The count changes only as far as both releases
// agree, so that a count in the new manifest does not take effect early.
func (p *pass) rescaled(svc *api.Service, next *api.ServiceSpec) []api.Want {
	active, ok := p.v.Spec(p.app.Release, svc.Key.Service)
	if !ok || active.Resource != "" || len(svc.Want) != 1 ||
		!p.v.SameProcesses(svc.Want[0].Release, p.app.Release, svc.Key.Service) {
		return svc.Want
	}
	counts := []int{p.scale(svc, active)}
	if next != nil {
		counts = append(counts, p.scale(svc, next))
	}
	w := svc.Want[0]
	w.Count = min(max(w.Count, slices.Min(counts)), slices.Max(counts))
	if w.Count == 0 {
		return nil
	}
	return []api.Want{w}
}

// total returns how many copies are wanted of all releases together.
func total(want []api.Want) (n int) {
	for _, w := range want {
		n += w.Count
	}
	return n
}
