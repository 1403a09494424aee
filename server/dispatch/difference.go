package dispatch

import (
	"iter"

	"slipway/api"
)

// sentProcess is what an agent knows about one process.
type sentProcess struct {
	id      api.ProcessID
	desired api.Desired
}

// difference is what changed in the assignments of an agent.
type difference struct {
	now   []sentProcess  // all current processes, ordered by ID
	fresh []*api.Process // new or changed for the agent
	gone  []string       // removed, but still known to the agent
}

// compare compares what an agent knows with the current processes. Both are ordered by ID.
func compare(has []sentProcess, is iter.Seq[*api.Process]) (d difference) {
	d.now = make([]sentProcess, 0, len(has)+len(has)/4)
	for p := range is {
		for len(has) > 0 && has[0].id < p.ID {
			d.gone = append(d.gone, string(has[0].id))
			has = has[1:]
		}
		d.now = append(d.now, sentProcess{p.ID, p.Desired})
		if len(has) > 0 && has[0].id == p.ID {
			if has[0].desired != p.Desired {
				d.fresh = append(d.fresh, p)
			}
			has = has[1:]
			continue
		}
		d.fresh = append(d.fresh, p)
	}
	for _, k := range has {
		d.gone = append(d.gone, string(k.id))
	}
	return d
}

// without returns what an agent knows if some processes are left out of its message: for those, what it knew before.
// The next comparison finds them again.
func (d difference) without(left map[api.ProcessID]bool, had []sentProcess) []sentProcess {
	if len(left) == 0 {
		return d.now
	}
	before := map[api.ProcessID]sentProcess{}
	for _, k := range had {
		before[k.id] = k
	}
	var out []sentProcess
	for _, k := range d.now {
		if !left[k.id] {
			out = append(out, k)
		} else if old, ok := before[k.id]; ok {
			out = append(out, old)
		}
	}
	return out
}
