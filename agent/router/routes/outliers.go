package routes

import (
	"cmp"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent/router/clients"
	"slipway/agent/router/outliers"
	"slipway/agent/router/targets"
	"slipway/api"
)

// Outliers shares a service's outlier detector among requests, and from one table to the next.
type Outliers struct {
	active atomic.Bool // the detector is not idle

	mu sync.Mutex

	detector outliers.Detector
}

// compareCopies gives a route its detector. before is the service's route in the previous table, or nil. A canary's
// new copies are left out: avoiding one would hide the errors that the canary is there to find.
func (rt *Route) compareCopies(before *Route, split *Split) {
	var copies []api.ProcessID
	for _, tg := range rt.targets {
		if split == nil || !split.fresh[tg.ID.Process] {
			copies = append(copies, tg.ID.Process)
		}
	}
	if len(copies) < 2 {
		return
	}
	o := &Outliers{}
	if before != nil && before.Outliers != nil {
		o = before.Outliers
	}
	rt.Outliers = o
	o.mu.Lock()
	defer o.unlock()
	o.detector.SetCopies(copies)
}

// unlock publishes whether the detector is idle, and releases the lock.
func (o *Outliers) unlock() {
	o.active.Store(!o.detector.Idle())
	o.mu.Unlock()
}

// Active reports whether a copy is in doubt or ejected. Otherwise only failures need to be recorded.
func (o *Outliers) Active() bool { return o != nil && o.active.Load() }

// Record calls outliers.Detector.Record.
func (o *Outliers) Record(r outliers.Result) []outliers.Change {
	o.mu.Lock()
	defer o.unlock()
	return o.detector.Record(r)
}

// RecordShed calls outliers.Detector.RecordShed.
func (o *Outliers) RecordShed(now time.Time) []outliers.Change {
	o.mu.Lock()
	defer o.unlock()
	return o.detector.RecordShed(now)
}

// Ejected calls outliers.Detector.Ejected.
func (o *Outliers) Ejected(id api.ProcessID) bool {
	if !o.Active() {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.detector.Ejected(id)
}

// HasSession reports whether a request's session cookie names a target.
func (rt *Route) HasSession(r *http.Request, tg *targets.Target) bool {
	if rt.sessions == nil {
		return false
	}
	session, _ := rt.session(r)
	return session == tg
}

// pickWorking is pick, but avoids the copies that fail.
func (rt *Route) pickWorking(tried []*targets.Target) *targets.Target {
	return rt.avoidOutlier(rt.pick(tried), tried, (*outliers.Detector).Admit)
}

// keepSession returns the target of a client's session, unless that target is ejected and has failed the client.
func (rt *Route) keepSession(tg *targets.Target, tried []*targets.Target, client string) *targets.Target {
	return rt.avoidOutlier(tg, tried, func(d *outliers.Detector, id api.ProcessID, _ time.Time) bool {
		return d.AdmitSession(id, clients.Subscriber(client))
	})
}

// avoidOutlier returns the chosen target if the detector admits it, or if no other target can take the request.
// Otherwise it returns the least busy of the others.
func (rt *Route) avoidOutlier(chosen *targets.Target, tried []*targets.Target,
	admit func(*outliers.Detector, api.ProcessID, time.Time) bool,
) *targets.Target {
	if chosen == nil || !rt.Outliers.Active() {
		return chosen
	}
	now := time.Now()
	rt.Outliers.mu.Lock()
	defer rt.Outliers.mu.Unlock()
	d := &rt.Outliers.detector
	if admit(d, chosen.ID.Process, now) {
		return chosen
	}
	var best, yielding choice
	for _, tg := range rt.targets {
		switch {
		case contains(tried, tg), !tg.Reached(), tg.Suspected(), d.Ejected(tg.ID.Process):
		case tg == chosen, d.Yields(tg.ID.Process):
			yielding.offer(tg)
		default:
			best.offer(tg)
		}
	}
	return cmp.Or(best.target, yielding.target, chosen)
}
