package state

import (
	"iter"

	"slipway/api"
	"slipway/raftstore/state/processes"
	"slipway/raftstore/state/table"
)

type processSet = processes.Set[*api.Process]

// Process returns a process.
func (v *View) Process(id api.ProcessID) (*api.Process, bool) { return v.processes.Get(id) }

// none iterates over nothing.
func none[T any](func(T) bool) {}

// ProcessesOf iterates over the processes of a service, live and ended, of every kind.
func (v *View) ProcessesOf(k api.ServiceKey) iter.Seq[*api.Process] {
	if r, ok := table.Get(v.processesOf, k.String()); ok {
		return r.All()
	}
	return none
}

// ProcessesOfApp iterates over the processes of an app, live and ended.
func (v *View) ProcessesOfApp(app api.AppName) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for r := range table.Values(v.processesOf, string(app)+"/") {
			for p := range r.All() {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// LiveOf iterates over the live processes of a service, of every kind.
func (v *View) LiveOf(k api.ServiceKey) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range v.ProcessesOf(k) {
			if p.Live() && !yield(p) {
				return
			}
		}
	}
}

// HookRun returns the process that ran, or runs, a hook of a service in a deployment.
func (v *View) HookRun(d api.DeploymentID, k api.ServiceKey, hook api.Hook) (*api.Process, bool) {
	for p := range v.ProcessesOf(k) {
		if p.Run != nil && p.Run.Hook == hook && p.Run.Deployment == d {
			return v.LastAttempt(p), true
		}
	}
	return nil, false
}

// ProcessesOn iterates over the live processes of a node.
func (v *View) ProcessesOn(node api.NodeID) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for a := range v.AssignedTo(node) {
			if p, _ := v.Process(a.ID); !yield(p) {
				return
			}
		}
	}
}

// TransientOn iterates over the live processes of a node, except the copies of services that are meant to keep running.
// These are nearly all, and it does not read them.
func (v *View) TransientOn(node api.NodeID) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for a := range v.AssignedTo(node) {
			if !a.Transient {
				continue
			}
			if p, _ := v.Process(a.ID); !yield(p) {
				return
			}
		}
	}
}

// AssignedTo iterates over the same processes as ProcessesOn, and is much faster.
func (v *View) AssignedTo(node api.NodeID) iter.Seq[*Assigned] {
	if u, ok := v.used.Get(string(node)); ok {
		return u.live.All()
	}
	return none
}

// LiveProcesses iterates over all live processes.
func (v *View) LiveProcesses() iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range v.Processes() { // those that ended are reaped before they are many
			if p.Live() && !yield(p) {
				return
			}
		}
	}
}

// Processes iterates over all processes, live and ended.
func (v *View) Processes() iter.Seq[*api.Process] { return v.processes.All() }

// Pending iterates over the live processes without a node.
func (v *View) Pending() iter.Seq[*api.Process] { return v.pending.All() }

// Used returns the resources that the live processes of a node hold.
func (v *View) Used(node api.NodeID) api.Usage {
	if u, ok := v.used.Get(string(node)); ok {
		return u.Usage
	}
	return api.Usage{}
}

// ownProcesses returns the set of all processes, which the change may write to.
func (c *change) ownProcesses() *processSet {
	c.wrote, c.processes = true, c.processes.Own(c.tx)
	return c.processes
}

// ownService returns the set of the processes of a service, which the change may write to. It marks the service as
// changed.
func (c *change) ownService(k api.ServiceKey) *processSet {
	if r := c.written[k]; r != nil {
		return r
	}
	name := k.String()
	r, ok := table.Get(c.processesOf, name)
	if !ok {
		r = &processSet{}
	}
	r = r.Own(c.tx)
	put(c, &c.processesOf, name, r)
	c.changes.MarkService(k)
	store(&c.written, k, r)
	return r
}

// saveProcess stores a process and updates all indexes and the reserved resources.
func (c *change) saveProcess(p api.Process) {
	if old, known := c.Process(p.ID); known {
		c.replaceProcess(old, &p)
		return
	}
	c.older().explainProcess(&p)
	c.list(&p, false)
	c.listDisplaced(&p, false)
	c.reserve(&p, 1)
	c.count(&p, 1)
}

// replaceProcess is saveProcess for a caller that has the stored process, old. Nobody may change p afterwards.
func (c *change) replaceProcess(old, p *api.Process) {
	c.older().explainProcess(p)
	c.changes.moved(old, p)
	c.list(p, waits(old))
	c.listDisplaced(p, isDisplaced(old))
	if allocationOf(old) != allocationOf(p) { // false for most reports of nodes
		c.reserve(old, -1)
		c.count(old, -1)
		c.reserve(p, 1)
		c.count(p, 1)
	}
}

// eraseProcess removes an ended process.
func (c *change) eraseProcess(p *api.Process) {
	processes.Drop(c.ownProcesses(), p.ID)
	of := c.ownService(p.Key())
	processes.Drop(of, p.ID)
	if of.Len() == 0 {
		drop(c, &c.processesOf, p.Key().String())
		delete(c.written, p.Key())
	}
	c.changes.process(p)
}

// allocation is what a process holds of its node, and what tallies count of it.
type allocation struct {
	live      bool
	node      api.NodeID
	ask       api.Amount
	grant     *api.Grant
	desired   api.Desired
	slot      int
	release   api.ReleaseID
	displaced api.Displacement
}

func allocationOf(p *api.Process) allocation {
	return allocation{p.Live(), p.Node, p.Ask, p.Grant, p.Desired, p.Slot, p.Release, p.Displaced}
}

// waits reports whether a process needs a node.
func waits(p *api.Process) bool { return p.Node == "" && p.Live() }

// list puts a process into the sets of the rack and of its service, and updates that of pending processes. waited
// means that it is in this one.
func (c *change) list(p *api.Process, waited bool) {
	processes.Put(c.ownProcesses(), p)
	processes.Put(c.ownService(p.Key()), p)
	c.changes.process(p)
	switch {
	case waits(p):
		c.pending = c.pending.Own(c.tx)
		processes.Put(c.pending, p)
	case waited:
		c.pending = c.pending.Own(c.tx)
		processes.Drop(c.pending, p.ID)
	}
}

// usage is the resources that the live processes of a node hold, and those processes. The change that owns it may
// write to it.
type usage struct {
	api.Usage
	live processes.Set[*Assigned]
}

// reserve adds (sign 1) or removes (sign -1) a live process and the resources that it holds.
func (c *change) reserve(p *api.Process, sign int) {
	if !p.Live() || p.Node == "" {
		return
	}
	u := c.ownUsage(p)
	if sign > 0 {
		u.Usage = u.With(p)
		processes.Put(&u.live, new(processes.AssignedOf(p)))
	} else {
		u.Usage = u.Without(p)
		processes.Drop(&u.live, p.ID)
	}
	if u.live.Len() == 0 {
		c.used.Delete(c.tx, string(p.Node))
	}
}

// ownUsage returns the usage of the node of a process, which the change may write to. It marks the node as changed.
func (c *change) ownUsage(p *api.Process) *usage {
	u, ok := c.used.Get(string(p.Node))
	if !ok {
		u = &usage{}
	} else if u.live.OwnedBy(c.tx) {
		return u
	}
	u = &usage{u.Usage, *u.live.Own(c.tx)}
	c.wrote = true
	c.used.Put(c.tx, string(p.Node), u)
	store(&c.changes.Assigned, p.Node, p.ID)
	return u
}
