package state

import (
	"time"

	"slipway/api"
)

// ExtendLeases records that nodes may get leases of lease.Extended. It is committed before the first one is granted, so
// every later leader knows of them.
type ExtendLeases struct{}

// EndLeaseExtension records that the extended leases have expired. Since is the Rack.LeasesExtended that the leader
// saw, so the command is rejected if they have been extended again.
type EndLeaseExtension struct{ Since time.Time }

// Type names of the commands in the log.
func (ExtendLeases) Type() string      { return "extend_leases" }
func (EndLeaseExtension) Type() string { return "end_lease_extension" }

func (ExtendLeases) apply(c *change) *api.Error {
	r := c.rack
	r.LeasesExtended = c.at
	c.saveRack(r)
	return nil
}

func (cmd EndLeaseExtension) apply(c *change) *api.Error {
	r := c.rack
	if !r.LeasesExtended.Equal(cmd.Since) {
		return api.Errorf(api.CodeConflict, "the leases have been extended again in the meantime")
	}
	r.LeasesExtended = time.Time{}
	c.saveRack(r)
	return nil
}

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
	return v.hasRival(p, func(*api.Node) bool { return true })
}

// Leased returns the processes that need a lease, and are on nodes that can renew it.
func (v *View) Leased() (all []*api.Process) {
	for p := range v.LiveProcesses() {
		if p.Node != "" && v.NeedsLease(p) && !v.Silent(p) {
			all = append(all, p)
		}
	}
	return all
}

// hasRival reports whether a process is exclusive, and one of the nodes that count could take it over.
func (v *View) hasRival(p *api.Process, counts func(*api.Node) bool) bool {
	spec := v.exclusiveSpec(p)
	if spec == nil || v.older().singletonsHaveNoLease() {
		return false
	}
	for n := range v.Nodes() {
		if n.ID != p.Node && suits(spec, n) && n.Runs(spec.Platforms) && counts(n) {
			return true
		}
	}
	return false
}

// unheardMax is how long before it becomes unreachable a node may have asked for its leases for the last time.
const unheardMax = 40 * time.Second

// unleasedOn returns the exclusive processes that may run without a lease on a node that has fallen silent. It may not
// have heard of a node that has just joined.
func (c *change) unleasedOn(node api.NodeID) (ids []api.ProcessID) {
	for p := range c.ProcessesOn(node) {
		known := func(n *api.Node) bool {
			return n.Status != api.NodeReady || len(n.Outages) > 0 || !n.Since.After(p.Created) ||
				c.at.Sub(n.Since) > unheardMax
		}
		if c.Exclusive(p) && !c.hasRival(p, known) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
