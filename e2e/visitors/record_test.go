package visitors

import (
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// role says what a running program is. For a service, it is the first part of its host name.
type role string

const (
	web       role = "web.shop"   // three copies, of which two can carry the load
	lone      role = "lone.shop"  // one copy
	files     role = "files.shop" // one copy with a volume
	blog      role = "web.blog"   // another app
	singleton role = "singleton"
	timer     role = "timer" // a long run of a timer that forbids overlaps
	tick      role = "tick"  // a short run of a timer, once a minute
	task      role = "task"  // of a long job
	database  role = "postgres"
)

// stream is one kind of request. Visitors send each kind once in every pace.
type stream struct {
	name   string
	to     role
	writes bool
}

var (
	pages   = stream{"pages", web, false}
	orders  = stream{"orders", web, true} // written to the database
	uploads = stream{"uploads", files, true}
	lookups = stream{"lookups", lone, false}
	posts   = stream{"posts", blog, false}
	streams = []stream{pages, lookups, orders, uploads, posts}
)

// visit is a request and its outcome.
type visit struct {
	stream     stream
	key        string
	sent, done time.Time
	by         role   // who answered; "" if no app did
	problem    string // "" for success
}

func (v visit) failed() bool { return v.problem != "" }

// instance is one run of a program, as the kernel lists it.
type instance struct {
	role    role
	machine string
	id      string
}

// census has the instances that ran at one moment.
type census struct {
	at      time.Time
	running []instance
}

func (c census) of(r role) []instance {
	return where(c.running, func(i instance) bool { return i.role == r })
}

// status is one answer of `slipway status`, without the troubles that are older than the case.
type status struct {
	at       time.Time
	troubles []api.Trouble
}

func (s status) namesMachine(machines []string) bool {
	return slices.ContainsFunc(s.troubles, func(t api.Trouble) bool {
		return slices.ContainsFunc(machines, func(name string) bool { return strings.Contains(t.Summary, name) })
	})
}

func (s status) namesService(of stream) bool {
	return slices.ContainsFunc(s.troubles, func(t api.Trouble) bool {
		ofDatabase := t.Kind == api.TroubleDatabase || t.Kind == api.TroubleStandby
		return role(t.Object+"."+string(t.App)) == of.to || of == orders && ofDatabase
	})
}

// terms say what a case expects in addition to the promises, or cannot expect.
type terms struct {
	harmless bool // no request fails
	keeps    bool // every instance keeps running
	noSpare  bool // nothing can take over while the fault lasts
	noLeader bool // nobody can answer `slipway status` while the fault lasts
	planned  bool // it is maintenance, so no lease may end
}

// record is all that was observed in one case.
type record struct {
	terms
	began, repaired, ended time.Time
	culprits               []string    // the machines at fault
	repeats                int         // how often the fault came back
	thaws                  []time.Time // when paused machines continued
	failedOver             bool        // the database has its primary on another machine at the end
	lostPeers              bool        // a node reached no other node, and the load balancer reached it
	isolated               bool        // that node did not reach the servers either
	wrongServerClock       bool        // the clock of a server has jumped
	lostServers            bool        // no node reached a server
	lostPower              []string    // the machines whose programs the fault itself has ended
	announced              []stream    // those for which the preview of a drain has announced downtime

	finished   []instance // the tasks and timer runs that came to the end of their work
	accepted   int        // how many tasks the rack counts as succeeded
	ticksUntil time.Time  // ticks that were due later are not judged

	visits, control []visit
	direct          []visit // sent to a router, past the load balancer
	censuses        []census
	statuses        []status
	stored          map[stream][]string // the keys that were read back at the end
	unhealed        string              // what was still wrong at the end
}

func where[T any](all []T, keep func(T) bool) (kept []T) {
	for _, one := range all {
		if keep(one) {
			kept = append(kept, one)
		}
	}
	return kept
}

// pinned reports whether a stream needs a volume on a machine that is at fault. No other machine can serve it.
func (r record) pinned(s stream) bool {
	return s == uploads && slices.ContainsFunc(r.censuses[0].of(files), func(i instance) bool {
		return slices.Contains(r.culprits, i.machine)
	})
}

// failures returns the failed visits of a stream, in the order in which they were sent.
func failures(visits []visit, s stream) []visit {
	failed := where(visits, func(v visit) bool { return v.stream == s && v.failed() })
	slices.SortFunc(failed, func(a, b visit) int { return a.sent.Compare(b.sent) })
	return failed
}

// outage is a period in which a stream was never free of failures for as long as calm.
type outage struct{ from, to time.Time }

func (r record) outages(s stream) (all []outage) {
	for _, v := range failures(r.visits, s) {
		if len(all) == 0 || v.sent.Sub(all[len(all)-1].to) >= calm {
			all = append(all, outage{from: v.sent})
		}
		all[len(all)-1].to = v.sent
	}
	return all
}

// excess returns how many more requests of a stream the rack lost than the control.
//
// A pinned stream is also compared from the repair on, so that a gain during the fault hides no restart after it.
func (r record) excess(s stream) int {
	inRack, inControl := failures(r.visits, s), failures(r.control, s)
	all := len(inRack) - len(inControl)
	if !r.pinned(s) {
		return all
	}
	late := func(v visit) bool { return v.sent.After(r.repaired) }
	return max(all, len(where(inRack, late))-len(where(inControl, late)))
}

// lost returns the instances that ran at the start, and have ended before they had finished.
func (r record) lost() []instance {
	last := r.censuses[len(r.censuses)-1]
	return where(r.censuses[0].running, func(i instance) bool {
		return i.role != tick && !slices.Contains(last.running, i) && !slices.Contains(r.finished, i)
	})
}

func (i instance) isWork() bool { return i.role == task || i.role == timer }

// work returns the tasks and long timer runs that ran at the start.
func (r record) work() []instance { return where(r.censuses[0].running, instance.isWork) }

// lastSeen returns the time of the last census that has an instance.
func (r record) lastSeen(i instance) (at time.Time) {
	for _, c := range r.censuses {
		if slices.Contains(c.running, i) {
			at = c.at
		}
	}
	return at
}

// discarded returns how many tasks have finished without the rack accepting their result.
func (r record) discarded() int {
	return max(0, len(where(r.finished, func(i instance) bool { return i.role == task }))-r.accepted)
}

// ticks returns when each run of the timer tick was first seen.
func (r record) ticks() (starts []time.Time) {
	seen := map[instance]bool{}
	for _, c := range r.censuses {
		for _, i := range c.of(tick) {
			if !seen[i] {
				starts = append(starts, c.at)
			}
			seen[i] = true
		}
	}
	return starts
}

// named returns how long after the start of the fault the status first named a machine at fault.
func (r record) named() (after time.Duration, ok bool) {
	for _, s := range r.statuses {
		if s.at.After(r.began) && s.namesMachine(r.culprits) {
			return s.at.Sub(r.began), true
		}
	}
	return 0, false
}

// healed returns how long after the start of the fault the last request failed, apart from pinned streams.
func (r record) healed() (after time.Duration) {
	for _, v := range r.visits {
		if v.failed() && !r.pinned(v.stream) {
			after = max(after, v.sent.Sub(r.began))
		}
	}
	return after
}
