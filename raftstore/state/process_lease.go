package state

import "slipway/api"

// Exclusive reports whether a process must have ended before its successor starts on another node: it is a singleton,
// or belongs to a timer with concurrency "forbid". Processes with volumes are not, because their successors start on
// the same node, which keeps them apart. Nor are caches, which no client finds once they are replaced.
func (v *View) Exclusive(p *api.Process) bool { return v.exclusiveSpec(p) != nil }

// exclusiveSpec returns the spec of an exclusive process, and nil for any other.
func (v *View) exclusiveSpec(p *api.Process) *api.ServiceSpec {
	spec, _ := v.Spec(p.Release, p.Service)
	exclusive := false
	switch p.Kind {
	case api.KindService:
		exclusive = spec != nil && spec.Singleton && !spec.NoLease && !spec.Agent && spec.Resource == ""
	case api.KindTimer:
		exclusive = p.Run != nil && v.forbidsOverlap(p.Release, p.Run.Timer)
	case api.KindTask:
		if j, ok := v.Job(p.Job()); ok && j.Timer != "" {
			spec, exclusive = &j.Runs, v.forbidsOverlap(j.Release, j.Timer)
		}
	}
	if !exclusive || spec == nil || spec.Pinned() {
		return nil
	}
	return spec
}

func (v *View) forbidsOverlap(release api.ReleaseID, name api.TimerName) bool {
	t, ok := v.TimerSpec(release, name)
	return ok && t.Concurrency == "forbid" && !t.NoLease
}

// NeedsLease reports whether a process is exclusive, and another node could take it over.
func (v *View) NeedsLease(p *api.Process) bool {
	spec := v.exclusiveSpec(p)
	if spec == nil || v.Format() < FormatV05 {
		return false
	}
	for n := range v.Nodes() {
		if n.ID != p.Node && spec.Suits(n) && n.Runs(spec.Platforms) {
			return true
		}
	}
	return false
}

// unleasedOn returns the exclusive processes of a node that run without a lease.
func (v *View) unleasedOn(node api.NodeID) (ids []api.ProcessID) {
	for p := range v.ProcessesOn(node) {
		if v.Exclusive(p) && !v.NeedsLease(p) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
