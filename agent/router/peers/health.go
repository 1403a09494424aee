package peers

import "time"

const (
	// behindAfter is how long another router may have a newer table while this one gets none.
	behindAfter = 5 * time.Second
	// confirmedAfter is how long the servers must have gone on without this router for it to stay behind when they fail.
	// Servers that fail while they send a table leave some routers without it, and those must keep their visitors.
	confirmedAfter = 30 * time.Second
	// evidenceFor is how long the word of a peer or of the agent counts.
	evidenceFor = 5 * time.Second
	// A router is cut off if at least isolatedAmong other machines have all been silent for isolatedAfter.
	isolatedAfter, isolatedAmong = 15 * time.Second, 3
)

// Problem is why a router fails its health check; "" if it passes.
type Problem string

const (
	behind    Problem = "other routers have a newer route table, and this one gets none; see: slipway status"
	isolated  Problem = "the node reaches neither the servers nor any other node"
	noTargets Problem = "the router reaches none of the processes in its route table"
)

// Coverage is how much of its table a router can serve.
type Coverage struct {
	// Nothing means that the table has targets, and that none of them is confirmed.
	Nothing bool
	// Gaps means that all targets of some route are Gone.
	Gaps bool
}

// health decides whether a router is left behind.
type health struct {
	version  uint64
	draining bool
	booting  bool // the router has not been able to serve anything since it started
	coverage Coverage
	wasLast  time.Time // when the load balancer last had no other router
	contact  time.Time // when the agent last said that the table is the servers' newest
	// A healthy router with a newer table was first heard at newerSince, and last at newerAt. currentAt is the last time
	// that such a router was in contact with the servers.
	newerSince, newerAt, currentAt time.Time
}

func (h *health) setTable(version uint64, draining bool) {
	if version != h.version {
		h.newerSince, h.newerAt, h.currentAt = time.Time{}, time.Time{}, time.Time{}
	}
	h.version = version
	h.draining = draining
}

func (h *health) setCoverage(c Coverage) {
	h.coverage = c
	h.booting = h.booting && c.Nothing
}

// compare takes the answer of another router. Only a healthy one counts, so the visitors have somewhere to go.
func (h *health) compare(m message, now time.Time) {
	if m.version <= h.version || !m.healthy {
		return
	}
	if h.newerSince.IsZero() {
		h.newerSince = now
	}
	h.newerAt = now
	if m.current {
		h.currentAt = now
	}
}

func (h *health) current(now time.Time) bool { return now.Sub(h.contact) < evidenceFor }

// outdated reports whether the servers keep another router up to date, but not this one.
func (h *health) outdated(now time.Time) bool {
	return now.Sub(h.currentAt) < evidenceFor && h.currentAt.Sub(h.newerSince) >= behindAfter
}

// overtaken reports whether a router without servers should leave the visitors to one that has a newer table.
func (h *health) overtaken(now time.Time) bool {
	newer := now.Sub(h.newerAt) < evidenceFor && h.newerAt.Sub(h.newerSince) >= behindAfter
	return newer && (h.coverage.Gaps || h.currentAt.Sub(h.newerSince) >= confirmedAfter)
}

// silentMachines returns how many other machines have fallen silent, if all have. Nodes that the leader had lost before
// do not count. Servers count only beside a node, because the only node of a rack has nobody to leave its visitors to.
func (w *watch) silentMachines(now time.Time) int {
	if now.Sub(w.heard) < isolatedAfter {
		return 0
	}
	var expected, unreached int
	for _, p := range w.peers {
		if !p.Silent {
			expected++
		}
		if !p.Silent && p.unreached() {
			unreached++
		}
	}
	if expected == 0 || unreached < min(expected, batchMax) {
		return 0
	}
	return expected + w.rack.Servers
}

func (w *watch) problem(now time.Time) Problem {
	switch silent := w.silentMachines(now); {
	case w.outdated(now):
		return behind
	case w.booting && w.coverage.Nothing:
		return noTargets
	case w.current(now):
		return ""
	case w.overtaken(now):
		return behind
	case silent >= isolatedAmong:
		return isolated
	case silent > 0 && w.coverage.Nothing:
		return noTargets
	}
	return ""
}

// answer returns the answer to another router's question.
func (w *watch) answer(question message, now time.Time) message {
	m := message{answer: true, version: w.version, current: w.current(now), healthy: !w.draining && w.problem(now) == ""}
	if question.version < w.version && w.rack.Subnet.Bits() >= 24 { // a message has one byte for an address
		m.holders = w.own
	}
	return m
}
