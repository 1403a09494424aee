package displace

import (
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/liveness"
)

// Placeable returns those of some copies of one service and release for which a healthy node has room.
type Placeable func(copies []*api.Process) []*api.Process

// pass is one call of Step.
type pass struct {
	v         *state.View
	in        steps.Input
	placeable Placeable
	brake     func() liveness.Brake
	cmds      []state.Command
	wake      time.Time
}

// Step looks at all nodes that are silent, sick or draining, and at all displaced copies.
func Step(v *state.View, in steps.Input, placeable Placeable) (cmds []state.Command, wake time.Time) {
	in.Heartbeats = nil // only some passes have them, and all must decide alike
	p := &pass{v: v, in: in, placeable: placeable}
	p.brake = sync.OnceValue(func() liveness.Brake { return liveness.NewBrake(v, in) })
	p.endLeaseExtension()
	for n := range v.Nodes() {
		if n.Outage != nil {
			p.silent(n)
		} else if c := n.Conditions.With(api.NodeEffectEvacuate); c != nil {
			p.sick(n, c)
		}
		if n.Draining && n.Status == api.NodeReady {
			p.draining(n)
		}
	}
	for _, copies := range groupBy(slices.Collect(v.Displaced()), releaseOf) {
		p.settle(copies)
	}
	return p.cmds, p.wake
}

// reached reports whether a time has come. If not, the step is repeated then.
func (p *pass) reached(at time.Time) bool {
	if p.in.Now.Before(at) {
		p.wake = steps.Sooner(p.wake, at)
		return false
	}
	return true
}

func (p *pass) displace(copies []*api.Process, cause api.StopCause, reason string) {
	if len(copies) > 0 {
		p.cmds = append(p.cmds, state.DisplaceCopies{Processes: ids(copies), Cause: cause, Reason: reason})
	}
}

func (p *pass) stop(q *api.Process, cause api.StopCause, reason string) {
	p.cmds = append(p.cmds, state.StopProcess{Process: q.ID, Cause: cause, Reason: reason})
}

func (p *pass) lose(n *api.Node, lost []*api.Process, reason string) {
	if len(lost) > 0 {
		p.cmds = append(p.cmds, state.LoseProcesses{Node: n.ID, Since: n.Since, Processes: ids(lost), Reason: reason})
	}
}

// mayFailOver reports whether a process is a singleton for whose successor a healthy node has room.
func (p *pass) mayFailOver(q *api.Process) bool {
	spec, ok := p.v.Spec(q.Release, q.Service)
	return ok && spec.Singleton && !spec.Pinned() && !spec.Agent && p.hasRoom(q)
}

func ids(all []*api.Process) []api.ProcessID {
	out := make([]api.ProcessID, len(all))
	for i, q := range all {
		out[i] = q.ID
	}
	return out
}

// serviceRelease is a service in one release.
type serviceRelease struct {
	service api.ServiceKey
	release api.ReleaseID
}

func releaseOf(q *api.Process) serviceRelease { return serviceRelease{q.Key(), q.Release} }

// groupBy splits processes by a key, in the order in which the keys first occur.
func groupBy[K comparable](all []*api.Process, key func(*api.Process) K) (groups [][]*api.Process) {
	index := map[K]int{}
	for _, q := range all {
		i, known := index[key(q)]
		if !known {
			i = len(groups)
			index[key(q)] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], q)
	}
	return groups
}
