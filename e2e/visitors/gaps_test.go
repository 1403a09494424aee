package visitors

import (
	"slices"
	"testing"
	"time"
)

// gapMax is how long a known gap may fail a stream beyond the control. Anything longer is a new fault.
const gapMax = 15 * time.Second

// gap is a way in which the rack is known to be worse than doing nothing. docs/trust/failures.md lists them. Whether a
// case meets one depends on timing and placement, so it is recognised in the record, and reported instead of a failure.
type gap struct {
	name     string
	explains func(record, stream) bool
}

var knownGaps = []gap{
	{"the fault ends as the database fails over", endsDuringFailover},
	{"the only copy is on a node that has lost its peers", strandedOnlyCopy},
}

// knownGap returns the name of the gap that explains why a stream has lost too many requests; "" if there is none.
func (r record) knownGap(s stream) string {
	switch n := r.excess(s); {
	case n <= r.tolerance():
		return ""
	case isolatedVolume(r, s): // this one lasts as long as the fault
		return "the volume is on a node that reaches no other machine"
	case n > int(gapMax/pace):
		return ""
	}
	for _, g := range knownGaps {
		if g.explains(r, s) {
			return g.name
		}
	}
	return ""
}

// endsDuringFailover: the control writes again at the repair, while the rack first completes its failover.
func endsDuringFailover(r record, s stream) bool {
	elsewhere := func(v visit) bool { return v.sent.Before(r.repaired) || v.sent.After(r.repaired.Add(gapMax)) }
	unexplained := len(where(failures(r.visits, s), elsewhere)) - len(where(failures(r.control, s), elsewhere))
	return s == orders && r.failedOver && unexplained <= r.tolerance()
}

// strandedOnlyCopy: the load balancer stops using the node before the copy has moved. A copy with a volume never
// moves, so its node must stay in use.
func strandedOnlyCopy(r record, s stream) bool {
	copies := r.censuses[0].of(s.to)
	return r.lostPeers && !r.pinned(s) && len(copies) == 1 && slices.Contains(r.culprits, copies[0].machine)
}

// isolatedVolume: the load balancer drops the node, which costs the volume the requests that still arrived there. That
// must save more requests than it costs, and end with the fault.
func isolatedVolume(r record, s stream) bool {
	late := func(v visit) bool { return v.sent.After(r.repaired) }
	afterwards := len(where(failures(r.visits, s), late)) - len(where(failures(r.control, s), late))
	gains := len(where(r.visits, visit.failed)) < len(where(r.control, visit.failed))
	return r.isolated && r.pinned(s) && gains && afterwards <= r.tolerance()
}

// wentToSilentNode reports whether a timer was due before the leader could notice a long fault. Its run may have gone to
// the faulty node. The rack does not repeat it, because it cannot tell whether the node has started it.
func (r record) wentToSilentNode(due time.Time) bool {
	unnoticed := due.Before(r.began.Add(calm)) || r.repeats > 0 && due.Before(r.repaired)
	return unnoticed && !r.planned && !r.keeps
}

func TestAKnownGapExcusesNothingElse(t *testing.T) {
	failedOver := func(r *record) { r.failedOver = true }
	lostPeers := func(r *record) { r.lostPeers = true }
	isolated := func(r *record) { r.isolated = true }
	loneOn := func(machine string) edit {
		return func(r *record) { r.censuses[0].running = append(r.censuses[0].running, instance{lone, machine, "d"}) }
	}
	for name, c := range map[string]struct {
		edits   []edit
		excused bool
	}{
		"a failover at the repair":      {[]edit{failing(orders, 160, 150), failedOver}, true},
		"a failover that takes long":    {[]edit{failing(orders, 170, 150), failedOver}, false},
		"a failover long before":        {[]edit{failing(orders, 10, 0), failedOver}, false},
		"no failover":                   {[]edit{failing(orders, 160, 150)}, false},
		"a stream without the database": {[]edit{failing(pages, 160, 150), failedOver}, false},
		"a stranded copy":               {[]edit{failing(lookups, 10, 0), lostPeers, loneOn("node1")}, true},
		"a copy that moves late":        {[]edit{failing(lookups, 20, 0), lostPeers, loneOn("node1")}, false},
		"a copy on another node":        {[]edit{failing(lookups, 10, 0), lostPeers, loneOn("node2")}, false},
		"a stranded volume":             {[]edit{failing(uploads, 10, 0), lostPeers}, false},
		"an isolated volume":            {[]edit{failing(uploads, 150, 100), failing(pages, 0, 100), isolated}, true},
		"an isolated volume, no gain":   {[]edit{failing(uploads, 150, 100), isolated}, false},
		"a volume that returns late":    {[]edit{failing(uploads, 160, 100), failing(pages, 0, 100), isolated}, false},
		"another fault":                 {[]edit{failing(lookups, 10, 0), loneOn("node1")}, false},
	} {
		r := flawless()
		for _, change := range c.edits {
			change(&r)
		}
		if found := neverWorse(r); (len(found) == 0) != c.excused {
			t.Errorf("%s: excused should be %t, and the verdict is %q", name, c.excused, found)
		}
	}
}
