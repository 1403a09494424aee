package server

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/server/steps"
	"slipway/server/steps/stops"
)

const (
	// spreadEvery is the interval between two rounds. Each moves one copy, and one more for each spreadNodes nodes.
	spreadEvery = 30 * time.Second
	spreadNodes = 10
	// spreadCalm is how long a service, and the node that a copy would move to, must have been stable. spreadWary is
	// that for a service of which a copy has failed to start.
	spreadCalm = 2 * time.Minute
	spreadWary = 30 * time.Minute
	// spreadCopiesMax is roughly how many copies a round looks at. In a larger rack, the next round continues there.
	spreadCopiesMax = 20_000
)

// spread is the step that slowly evens out the copies of each service, such as after a node has returned. It displaces
// a copy, which then serves until its successor is ready. It keeps its next wake-up itself, in d.spreadDue.
func (d *Decider) spread(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, _ time.Time) {
	if wait := d.spreadDue.Sub(in.Now); wait > 0 && wait <= spreadEvery {
		return nil, time.Time{}
	}
	nodes, calm := 0, in.Now.Sub(in.Listening()) >= spreadCalm
	for range v.Nodes() {
		nodes++
	}
	d.spreadDue = in.Now.Add(spreadEvery)
	if nodes < 2 {
		d.spreadDue = time.Time{}
	} else if calm {
		cmds = d.spreadRound(v, in, 1+nodes/spreadNodes)
	}
	return cmds, time.Time{}
}

// spreadRound displaces at most one copy of each service, and at most moves in all.
func (d *Decider) spreadRound(v *state.View, in steps.Input, moves int) (cmds []state.Command) {
	d.cluster.Reset(v)
	from, copies := d.spreadFrom, 0
	d.spreadFrom = ""
	for s := range v.AllServices() {
		if len(s.Want) != 1 || s.Want[0].Count < 2 || s.Key.String() < from {
			continue
		}
		if len(cmds) == moves || copies >= spreadCopiesMax {
			d.spreadFrom = s.Key.String()
			break
		}
		copies += s.Want[0].Count
		if !maySpread(v, s, in.Now) {
			continue
		}
		p, to := d.cluster.Crowded(v, s, s.Want[0].Release)
		if n, ok := v.Node(to); ok && v.Movable(p) && in.Now.Sub(n.Since) >= spreadCalm {
			cmds = append(cmds, state.DisplaceCopies{Processes: []api.ProcessID{p.ID}, Cause: api.StopRebalancing,
				Reason: "the copies are spread more evenly with one on node " + n.Name})
		}
	}
	return cmds
}

// maySpread reports whether a service is stable, and its manifest allows one copy more for a while.
func maySpread(v *state.View, s *api.Service, now time.Time) bool {
	a, known := v.App(s.Key.App)
	if !known || s.Waiting != "" {
		return false
	}
	if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() {
		return false
	}
	if spec, ok := v.Spec(a.Release, s.Key.Service); !ok || spec.Maximum <= 100 && spec.Minimum < 100 {
		return false
	}
	for p := range v.ProcessesOf(s.Key) {
		age := now.Sub(p.Created)
		switch {
		case p.Kind != api.KindService:
		case p.Live() && age < spreadCalm:
			return false
		case p.Failed() && p.Release == s.Want[0].Release && age < spreadWary:
			return false
		}
	}
	return true
}

// nextSpread returns the move that the step spread would make next, without its wait for a calm rack.
func nextSpread(v *state.View, now time.Time) (move state.DisplaceCopies, ok bool) {
	d := Decider{cluster: scheduler.NewCluster(v)}
	gate := stops.NewGate(v, steps.Input{Now: now})
	for {
		if cmds := gate.Grant(d.spreadRound(v, steps.Input{Now: now.Add(spreadCalm)}, 1)); len(cmds) > 0 {
			move, ok = cmds[0].(state.DisplaceCopies)
			return move, ok
		}
		if d.spreadFrom == "" {
			return move, false
		}
	}
}
