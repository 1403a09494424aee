package state

import (
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/processes"
)

// DisplaceCopies frees the slots of copies that keep serving, so that the scheduler starts successors for them.
type DisplaceCopies struct {
	Processes []api.ProcessID
	Cause     api.StopCause `json:",omitzero" since:"15"`
	Reason    string
}

// ReinstateCopies gives displaced copies their slots back, and stops their successors unless these are ready.
type ReinstateCopies struct{ Processes []api.ProcessID }

// Type names of the commands in the log.
func (DisplaceCopies) Type() string  { return "displace_copies" }
func (ReinstateCopies) Type() string { return "reinstate_copies" }

// Displaced iterates over the displaced copies that are meant to keep running.
func (v *View) Displaced() iter.Seq[*api.Process] { return v.displaced.All() }

func isDisplaced(p *api.Process) bool {
	return p.Displaced != api.NotDisplaced && p.Live() && p.Desired == api.DesiredRun
}

// listDisplaced updates the index of displaced copies.
func (c *change) listDisplaced(p *api.Process, was bool) {
	switch {
	case isDisplaced(p):
		c.displaced = c.displaced.Own(c.tx)
		processes.Put(c.displaced, p)
	case was:
		c.displaced = c.displaced.Own(c.tx)
		processes.Drop(c.displaced, p.ID)
	}
}

// Movable reports whether a process is a copy whose successor can start on another node while it still runs.
func (v *View) Movable(p *api.Process) bool {
	spec, ok := v.Spec(p.Release, p.Service)
	return ok && p.Kind == api.KindService && !spec.Agent && !spec.Pinned() && !spec.Singleton && !spec.Stateful()
}

func (cmd DisplaceCopies) apply(c *change) *api.Error {
	for _, id := range cmd.Processes {
		if p, ok := c.Process(id); ok && p.HoldsSlot() && c.Movable(p) {
			c.setDisplaced(p, api.DisplacedMoving)
			c.event("process.moving", p.App, string(p.ID), cmd.Reason)
		}
	}
	return nil
}

func (cmd ReinstateCopies) apply(c *change) *api.Error {
	for _, id := range cmd.Processes {
		if p, ok := c.Process(id); ok && isDisplaced(p) && !p.Stranded() {
			c.reinstate(p)
		}
	}
	return nil
}

// setDisplaced changes the displacement of a copy. One that is no longer stranded is as ready as it was before, so that
// the scheduler prefers it to a successor that is still starting.
func (c *change) setDisplaced(p *api.Process, to api.Displacement) {
	next := *p
	next.Displaced = to
	if p.Stranded() || next.Stranded() {
		next.Ready = Up(&next) && !p.ReadyAt.IsZero() && !p.Held
	}
	c.replaceProcess(p, &next)
}

// reinstate gives a displaced copy its slot back. If its successor is ready, or has got further, the copy only serves
// until the leader stops it.
func (c *change) reinstate(p *api.Process) {
	if p, _ = c.Process(p.ID); !isDisplaced(p) {
		return
	}
	if successor, taken := c.SlotHolder(p); taken {
		if successor.Ready || Up(successor) && p.Observed.Health != api.HealthHealthy {
			c.setDisplaced(p, api.DisplacedMoving)
			return
		}
		c.retire(successor, api.StopReplaced, "the copy that it would have replaced stays: "+string(p.ID))
	}
	c.setDisplaced(p, api.NotDisplaced)
	if spec, ok := c.Spec(p.Release, p.Service); ok && spec.Agent {
		c.wantAll(p)
	}
}

// SlotHolder returns the copy that holds the slot of a displaced one.
func (v *View) SlotHolder(p *api.Process) (*api.Process, bool) {
	if !v.tallyOf(tallyKey(p.Key(), p.Release)).has(p.Slot) {
		return nil, false
	}
	return v.Process(v.slotOwner(&api.Group{Key: p.Key(), Release: p.Release}, p.Slot))
}

// wantAll raises the wanted count of a service that runs on every node, when a node returns with its copy. The
// scheduler would otherwise stop a copy before the rollout has counted the nodes again.
func (c *change) wantAll(p *api.Process) {
	s, err := c.service(p.Key())
	if err != nil {
		return
	}
	s.Want = slices.Clone(s.Want)
	for i, w := range s.Want {
		if w.Release == p.Release {
			s.Want[i].Count = max(w.Count, c.tallyOf(tallyKey(p.Key(), p.Release)).count)
		}
	}
	c.saveService(s)
}
