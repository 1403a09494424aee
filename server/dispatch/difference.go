package dispatch

import (
	"iter"

	"slipway/api"
	"slipway/raftstore/state"
)

// difference is what changed in the assignments of an agent.
type difference struct {
	now   []*state.Assigned // all current processes, ordered by ID
	fresh []*state.Assigned // new or changed for the agent
	gone  []string          // removed, but still known to the agent
}

// compare compares what an agent knows with the current processes. Both are ordered by ID.
func compare(has []*state.Assigned, is iter.Seq[*state.Assigned]) (d difference) {
	d.now = make([]*state.Assigned, 0, len(has)+len(has)/4+8)
	for p := range is {
		d.now = append(d.now, p)
		if len(has) > 0 && has[0] == p { // true for most, and so they need not be fetched from memory
			has = has[1:]
			continue
		}
		for len(has) > 0 && has[0].ID < p.ID {
			d.gone = append(d.gone, string(has[0].ID))
			has = has[1:]
		}
		if len(has) > 0 && has[0].ID == p.ID {
			if has[0].Desired != p.Desired {
				d.fresh = append(d.fresh, p)
			}
			has = has[1:]
			continue
		}
		d.fresh = append(d.fresh, p)
	}
	for _, k := range has {
		d.gone = append(d.gone, string(k.ID))
	}
	return d
}

// without returns what an agent knows if some processes are left out of its message: for those, what it knew before.
// The next comparison finds them again.
func (d difference) without(left map[api.ProcessID]bool, had []*state.Assigned) []*state.Assigned {
	if len(left) == 0 {
		return d.now
	}
	before := map[api.ProcessID]*state.Assigned{}
	for _, k := range had {
		before[k.ID] = k
	}
	var out []*state.Assigned
	for _, k := range d.now {
		if !left[k.ID] {
			out = append(out, k)
		} else if old, ok := before[k.ID]; ok {
			out = append(out, old)
		}
	}
	return out
}
