package scheduler

import (
	"slices"
	"time"

	"slipway/api"
)

// Between the end of a copy and the start of its successor, nothing in the state holds its room. So each plan reserves
// that room, before it looks at the services that wait.

// keepRoomOf notes that the room of a copy that has ended is kept for its successor.
func (r *run) keepRoomOf(ended *api.Process) {
	if i, known := r.cluster.index[ended.Node]; known && r.state.Overcommits() {
		r.vacant = append(r.vacant, placement{i, ended})
	}
}

// reserveKept reserves what keepRoomOf has noted for a service. That must wait until its searches have ended.
func (r *run) reserveKept(k api.ServiceKey) {
	for _, kept := range r.vacant {
		r.cluster.take(kept.node, &shape{ask: kept.process.Ask, addresses: 1}, nil)
		r.cluster.ledger.note(kept.node, kept.process)
	}
	if len(r.vacant) > 0 {
		r.plan.BackingOff = append(r.plan.BackingOff, k)
	}
	r.vacant = r.vacant[:0]
}

// rankOf returns when a service gets room; the highest rank is first. That is its priority, but a service that keeps
// the room of a copy comes before all services that could not have evicted the copy.
func (r *run) rankOf(svc *api.Service, rivals bool) int {
	rank := 2 * priorityOf(r.state, svc)
	if !rivals || !r.state.Overcommits() {
		return rank
	}
	ended := r.crashedCopy(svc)
	if ended == nil {
		ended = r.replacedCopy(svc)
	}
	if ended == nil {
		return rank
	}
	spec, ok := r.state.Spec(ended.Release, ended.Service)
	if ok && mayBeEvicted(spec) {
		return max(rank, 2*(spec.Priority+preemptGap)-1)
	}
	return rank + rankFirst
}

// rankFirst is above the rank of any priority.
const rankFirst = 1000

// crashedCopy returns a copy of a service that has failed and has no successor yet; nil for none.
func (r *run) crashedCopy(svc *api.Service) *api.Process {
	var d *diff
	for p := range r.state.ProcessesOf(svc.Key) {
		wanted := func(w api.Want) bool { return w.Release == p.Release && w.Count > len(d.running(w.Release)) }
		if p.Kind != api.KindService || !p.Failed() {
			continue
		}
		if d == nil {
			d = compare(r.state, svc, nil)
		}
		if d.historyOf(p.Release, p.Slot).last == p && slices.ContainsFunc(svc.Want, wanted) {
			return p
		}
	}
	return nil
}

// gapMax is how long the room of a stopped copy is kept until a rollout asks for its successor.
const gapMax = 10 * time.Second

// replacedCopy returns the last copy of a service that has none now, if a successor is about to follow; nil otherwise.
func (r *run) replacedCopy(svc *api.Service) (last *api.Process) {
	for p := range r.state.ProcessesOf(svc.Key) {
		switch {
		case p.Kind != api.KindService:
		case p.Live():
			return nil
		case last == nil || p.Created.After(last.Created):
			last = p
		}
	}
	if last == nil {
		return nil
	}
	spec, follows := r.state.Spec(last.Release, last.Service)
	switch {
	case !follows:
	case len(svc.Want) == 0:
		follows = svc.Scaled(spec.Scale).Count > 0 && r.in.Now.Sub(last.Observed.Finished).Abs() < gapMax
	default:
		follows = !mayBeEvicted(spec) || last.Release != svc.Want[0].Release || last.Created.Before(svc.RestartAt)
	}
	if !follows {
		return nil
	}
	return last
}

// keepGap keeps the room of a service that had to stop before its successor can start, such as a database.
func (r *run) keepGap(d *diff, waiting *reasons) {
	asked := len(d.svc.Want) > 0
	if d.alive > 0 || asked && waiting.reason != api.ReasonRestarts || !r.state.Overcommits() {
		return
	}
	if last := r.replacedCopy(d.svc); last != nil {
		r.keepRoomOf(last)
		if !asked {
			r.wakeAt(last.Observed.Finished.Add(gapMax))
		}
	}
}
