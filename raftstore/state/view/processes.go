package view

import (
	"slipway/api"
	"slipway/raftstore/processes"
)

// ownProcesses returns the set of all processes, which the change may write to.
func (c *Change) ownProcesses() *processSet {
	c.wrote, c.processes = true, c.processes.Own(c.tx)
	return c.processes
}

// ownService returns the set of the processes of a service, which the change may write to. It marks the service as
// changed.
func (c *Change) ownService(k api.ServiceKey) *processSet {
	if r := c.written[k]; r != nil {
		return r
	}
	name := k.String()
	r, ok := c.processesOf.Get(name)
	if !ok {
		r = &processSet{}
	}
	r = r.Own(c.tx)
	put(c, &c.processesOf, name, r)
	c.Changes.MarkService(k)
	store(&c.written, k, r)
	return r
}

// SaveProcess stores a process and updates all indexes and the reserved resources.
func (c *Change) SaveProcess(p api.Process) {
	if old, known := c.Process(p.ID); known {
		c.ReplaceProcess(old, &p)
		return
	}
	c.list(&p, false)
	c.reserve(&p, 1)
	c.count(&p, 1)
}

// ReplaceProcess is SaveProcess for a caller that has the stored process, old. Nobody may change p afterwards.
func (c *Change) ReplaceProcess(old, p *api.Process) {
	c.Changes.moved(old, p)
	c.list(p, waits(old))
	if allocationOf(old) != allocationOf(p) { // false for most reports of nodes
		c.reserve(old, -1)
		c.count(old, -1)
		c.reserve(p, 1)
		c.count(p, 1)
	}
}

// EraseProcess removes an ended process.
func (c *Change) EraseProcess(p *api.Process) {
	c.ownProcesses().Drop(p.ID)
	of := c.ownService(p.Key())
	if of.Drop(p.ID); of.Len() == 0 {
		drop(c, &c.processesOf, p.Key().String())
		delete(c.written, p.Key())
	}
	c.Changes.process(p)
}

// allocation is what a process holds of its node, and what tallies count of it.
type allocation struct {
	live    bool
	node    api.NodeID
	ask     api.Amount
	grant   *api.Grant
	desired api.Desired
	slot    int
	release api.ReleaseID
}

func allocationOf(p *api.Process) allocation {
	return allocation{p.Live(), p.Node, p.Ask, p.Grant, p.Desired, p.Slot, p.Release}
}

// waits reports whether a process needs a node.
func waits(p *api.Process) bool { return p.Node == "" && p.Live() }

// list puts a process into the sets of the rack and of its service, and updates that of pending processes. waited
// means that it is in this one.
func (c *Change) list(p *api.Process, waited bool) {
	c.ownProcesses().Put(p)
	c.ownService(p.Key()).Put(p)
	c.Changes.process(p)
	switch {
	case waits(p):
		c.pending = c.pending.Own(c.tx)
		c.pending.Put(p)
	case waited:
		c.pending = c.pending.Own(c.tx)
		c.pending.Drop(p.ID)
	}
}

// usage is the resources that the live processes of a node hold, and those processes. The change that owns it may
// write to it.
type usage struct {
	api.Usage
	live processes.Set[*Assigned]
}

// reserve adds (sign 1) or removes (sign -1) a live process and the resources that it holds.
func (c *Change) reserve(p *api.Process, sign int) {
	if !p.Live() || p.Node == "" {
		return
	}
	u := c.ownUsage(p)
	if sign > 0 {
		u.Usage = u.With(p)
		u.live.Put(new(processes.AssignedOf(p)))
	} else {
		u.Usage = u.Without(p)
		u.live.Drop(p.ID)
	}
	if u.live.Len() == 0 {
		c.used.Delete(c.tx, string(p.Node))
	}
}

// ownUsage returns the usage of the node of a process, which the change may write to. It marks the node as changed.
func (c *Change) ownUsage(p *api.Process) *usage {
	u, ok := c.used.Get(string(p.Node))
	if !ok {
		u = &usage{}
	} else if u.live.OwnedBy(c.tx) {
		return u
	}
	u = &usage{u.Usage, *u.live.Own(c.tx)}
	c.wrote = true
	c.used.Put(c.tx, string(p.Node), u)
	store(&c.Changes.Assigned, p.Node, p.ID)
	return u
}
