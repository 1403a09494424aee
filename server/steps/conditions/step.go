package conditions

import (
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Watch is what a leader remembers between steps. A new one finds the same conditions, only later. The zero value is
// ready to use.
type Watch struct {
	// Due is when Step must run again, even if nothing changes; zero for never.
	Due  time.Time
	owed map[api.NodeID]owedTable
}

// pass is one call of Step.
type pass struct {
	v       *state.View
	in      steps.Input
	routers routers
	paths   paths
	outages outages
	owed    map[api.NodeID]owedTable
	wake    time.Time
	// connected has the nodes that are ready, except for those that are still connecting.
	connected []api.NodeID
}

// Step updates the inferred conditions of all nodes. Its wake-up is w.Due, which causes no work for other steps.
func (w *Watch) Step(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, _ time.Time) {
	p := &pass{v: v, in: in, owed: map[api.NodeID]owedTable{}}
	for n := range v.Nodes() {
		p.routers.add(n)
		p.paths.add(v, n)
		p.outages.add(n, in.Now)
		if n.Status == api.NodeReady && !condition.IsConnecting(n) {
			p.connected = append(p.connected, n.ID)
		}
	}
	for n := range v.Nodes() {
		cmd := state.SetConditions{Node: n.ID, Inferred: true}
		found := []*api.NodeCondition{p.lateRouter(n, w.owed[n.ID]), p.brokenPaths(n), p.flapping(n), p.connecting(n)}
		for _, c := range found {
			if c != nil {
				cmd.Conditions = append(cmd.Conditions, *c)
			}
		}
		if len(cmd.Conditions)+len(n.Conditions) > 0 && cmd.IsNews(v) {
			cmds = append(cmds, cmd)
		}
	}
	*w = Watch{Due: p.wake, owed: p.owed}
	return cmds, time.Time{}
}

// reached reports whether a time has come. If not, the step is repeated then.
func (p *pass) reached(at time.Time) bool {
	if p.in.Now.Before(at) {
		p.wake = steps.Sooner(p.wake, at)
		return false
	}
	return true
}
