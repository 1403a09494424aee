// Package outliers decides which copies of a service fail so much more often than their siblings that a router should
// avoid them. It is pure: callers pass in the time, and do the locking. The router's DESIGN.md explains the rules.
package outliers

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"slipway/api"
)

// Result is how a request has ended.
type Result struct {
	Process      api.ProcessID
	Pattern      string // such as "GET /orders/:id"
	Began, Ended time.Time
	Failed       bool
	Client       netip.Addr // the same for all requests of one client
	Session      bool       // the client's session cookie chose the copy
}

// Change says that a copy was ejected, or that it gets requests again.
type Change struct {
	Process api.ProcessID
	Ejected bool
}

// Detector compares the copies of one service. The zero value has no copies.
type Detector struct {
	members   map[api.ProcessID]*member
	samples   map[subject]*sample
	ejections []*ejection
	// served counts the results of the copies that are not ejected. offered also has shed requests, as failures.
	served, offered tally
	successes       map[string]success // the latest of each pattern
}

// member is what the detector remembers of a copy between samples.
type member struct {
	lastFailure time.Time
	neededUntil time.Time // its siblings could not carry the load without it
	ejection    *ejection // nil unless it is ejected
}

type success struct {
	process api.ProcessID
	began   time.Time
}

// patternsMax bounds Detector.successes.
const patternsMax = 512

// SetCopies sets the copies to compare. The detector never avoids any other process, and ignores its results.
func (d *Detector) SetCopies(copies []api.ProcessID) {
	members := make(map[api.ProcessID]*member, len(copies))
	for _, id := range copies {
		members[id] = d.members[id]
		if members[id] == nil {
			members[id] = &member{}
		}
	}
	d.members = members
	if d.samples == nil {
		d.samples = map[subject]*sample{}
	}
	maps.DeleteFunc(d.samples, func(of subject, _ *sample) bool { return members[of.process] == nil })
	d.ejections = slices.DeleteFunc(d.ejections, func(e *ejection) bool { return members[e.process] == nil })
	for len(d.ejections) > d.ejectionsMax() {
		d.restore(d.ejections[0])
	}
}

// Idle reports whether no copy is in doubt. An idle detector admits every request, and needs to see only failures.
func (d *Detector) Idle() bool { return len(d.samples) == 0 && len(d.ejections) == 0 }

// Record takes the result of a request, and returns what has changed because of it.
func (d *Detector) Record(r Result) []Change {
	m := d.members[r.Process]
	if m == nil {
		return nil
	}
	if m.ejection != nil {
		return d.recordProbe(m.ejection, r)
	}
	s := d.addToSamples(r)
	d.served.count(r.Failed)
	d.offered.count(r.Failed)
	if !r.Failed {
		d.recordSuccess(r)
		return nil
	}
	m.lastFailure = r.Ended
	s.yields = s.results > 1
	if d.mayEject(m, s, r.Ended) && d.isOutlier(s, r) {
		return d.eject(s, r)
	}
	return d.restoreNeeded(r.Ended)
}

// RecordShed takes a request that was refused because of overload. It counts against no copy, but may show that the
// service needs an ejected copy.
func (d *Detector) RecordShed(now time.Time) []Change {
	d.offered.count(true)
	return d.restoreNeeded(now)
}

func (d *Detector) recordSuccess(r Result) {
	if d.successes == nil || len(d.successes) >= patternsMax {
		d.successes = map[string]success{}
	}
	d.successes[r.Pattern] = success{r.Process, r.Began}
}

// Admit reports whether the least busy copy should get a request. It uses up the copy's probe, or its turn to yield.
func (d *Detector) Admit(id api.ProcessID, now time.Time) bool {
	if d.Yields(id) {
		d.samples[subject{process: id}].yields = false
		return false
	}
	return !d.Ejected(id) || d.takeProbe(d.members[id].ejection, now)
}

// AdmitSession reports whether a client's session stays on its copy. It moves only after a request of that client has
// failed on the ejected copy, because a session may hold state that no other copy has.
func (d *Detector) AdmitSession(id api.ProcessID, client netip.Addr) bool {
	return !d.Ejected(id) || !d.members[id].ejection.sessions.failed[client]
}

// Yields reports whether a copy has just failed, and should leave one request to a sibling. A copy that fails at once
// is always the least busy, so it could otherwise take every request, and leave nothing to compare it with.
func (d *Detector) Yields(id api.ProcessID) bool {
	s := d.samples[subject{process: id}]
	return s != nil && s.yields
}

// Ejected reports whether a copy gets only probes, and the requests of its sessions.
func (d *Detector) Ejected(id api.ProcessID) bool {
	m := d.members[id]
	return m != nil && m.ejection != nil
}
