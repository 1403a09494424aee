package state

import (
	"cmp"
	"fmt"
	"hash/fnv"

	"slipway/api"
)

// retriesMax limits how often a process is repeated, in case it is the process that brings its nodes down.
const retriesMax = 2

// retryID returns the ID of the process that repeats another. Every replica derives the same one.
func retryID(id api.ProcessID) api.ProcessID {
	h := fnv.New64a()
	h.Write([]byte(id))
	return api.NewIDs(h.Sum64()).Process()
}

// LastAttempt returns the process that has taken the place of p after faults of nodes, or p itself.
func (v *View) LastAttempt(p *api.Process) *api.Process {
	if p.Observed.State != api.StateLost {
		return p
	}
	if next, ok := v.Process(retryID(p.ID)); ok && next.Key() == p.Key() && next.Attempt == p.Attempt+1 {
		return v.LastAttempt(next)
	}
	return p
}

// repeatable reports whether a lost process can safely run again. A build always can, and a command only if its node
// says that it never started. Copies, tasks and the leader's own processes have other ways to be replaced.
func (v *View) repeatable(p *api.Process) bool {
	a, ok := v.App(p.App)
	if !ok || a.Deleting || p.Desired != api.DesiredRun || p.Attempt >= retriesMax {
		return false
	}
	if p.Kind == api.KindBuild {
		b, ok := v.Build(p.Build)
		return ok && !b.Status.Ended() && b.Process == p.ID
	}
	if p.Run == nil || !p.Observed.NodeFault || !p.Observed.Started.IsZero() {
		return false
	}
	_, ofService := v.Spec(p.Release, p.Service)
	byUser := p.Kind == api.KindRun && ofService && !p.Helps() && p.Run.Author != "rack"
	if p.Run.Attached { // its user would rather have an error than wait for a repair
		return byUser && v.hasEligibleBesides(p.Node)
	}
	return byUser || p.Kind == api.KindTimer || p.Run.Hook != ""
}

func (v *View) hasEligibleBesides(node api.NodeID) bool {
	for n := range v.Nodes() {
		if n.ID != node && eligible(n) {
			return true
		}
	}
	return false
}

// retryLost replaces a build, a hook, a timer run or a one-off that has just been lost. That happens in the same
// command as the loss, so nobody takes the loss for a failure.
func (c *change) retryLost(id api.ProcessID) {
	p, ok := c.Process(id)
	if !ok || c.older().lostWorkIsFinal() || p.Observed.State != api.StateLost || !c.repeatable(p) {
		return
	}
	next := api.Process{
		ID: retryID(p.ID), App: p.App, Service: p.Service, Kind: p.Kind, Release: p.Release, Build: p.Build, Ask: p.Ask,
		Attempt: p.Attempt + 1, Created: c.at, Cause: fmt.Sprintf("replaces %s (%s)", p.ID, p.Observed.Message),
		Observed: api.ProcessStatus{State: api.StatePending, Health: api.HealthUnknown},
	}
	if _, taken := c.Process(next.ID); taken {
		return
	}
	if p.Run != nil {
		next.Run = new(*p.Run)
		next.Run.First = cmp.Or(p.Run.First, p.ID)
	}
	if stored, ok := c.Build(p.Build); ok && p.Kind == api.KindBuild {
		b := *stored
		b.Process = next.ID
		c.saveBuild(b)
	}
	c.saveProcess(next)
	c.event("process.created", p.App, string(next.ID), next.Cause)
}
