package liveness

import (
	"cmp"
	"fmt"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// SilenceMax is how long a node may be silent before it counts as unreachable, unless the rack is configured
// otherwise.
const SilenceMax = 10 * time.Second

// If an agent stops, crashes or is upgraded, its machine closes the session. So a machine that has an open session and
// does not answer has lost its power or its network: machineSilenceMax is SilenceMax for it. If it answers and only its
// agent is silent, it is very busy, and its processes run. Then agentSilenceMax is SilenceMax.
const (
	machineSilenceMax = 3500 * time.Millisecond
	agentSilenceMax   = 30 * time.Second
)

// A node that a new leader has not heard yet may be silent for searchFactor times as long. Its agent first has to
// notice that the old leader is gone: that takes 5 to 10 s if the machine has lost its power, and 15 s if it hangs.
const searchFactor = 3

// greetCost is how long a leader may take to accept one node. In a large rack, the nodes attach to a new leader one
// after the other, and a node that waits for its turn is not silent.
const greetCost = 5 * time.Millisecond

// Other nodes have vouchMax to say that they reach a silent node. In a large rack they learn of it later, by vouchCost
// for each node.
const (
	vouchMax  = 1500 * time.Millisecond
	vouchCost = time.Millisecond
)

// recheckEvery is how often the step runs while the brake holds, because a heartbeat may release it.
const recheckEvery = time.Second

// silent is the silence of a node.
type silent struct {
	since time.Time // when it last sent something, or could have
	limit time.Duration
}

// deadline is when the node counts as unreachable.
func (s silent) deadline() time.Time { return s.since.Add(s.limit) }

// Soonest is how soon after it has become ready a node can count as unreachable.
const Soonest = machineSilenceMax

// pass is one call of Step.
type pass struct {
	in    steps.Input
	nodes time.Duration // how many there are, as a factor
	brake Brake
	cmds  []state.Command
	wake  time.Time
}

// Step changes the status of silent nodes, and returns when it has to run again.
func Step(v *state.View, in steps.Input) (cmds []state.Command, wake time.Time) {
	p := &pass{in: in, brake: NewBrake(v, in)}
	p.nodes = time.Duration(p.brake.heard + p.brake.silent)
	for n := range v.Nodes() {
		switch {
		case n.Status == api.NodeReady:
			p.ready(n)
		case n.Outage == nil: // it has shut down, or never started
		case n.Status == api.NodeUnreachable:
			p.unreachable(n)
		case in.Reached[n.ID] && n.Problem == "":
			p.mark(n, api.NodeUnreachable, "other nodes reach it again")
		}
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

func (p *pass) mark(n *api.Node, to api.NodeStatus, reason string) {
	p.cmds = append(p.cmds, state.MarkSilent{Node: n.ID, From: n.Status, To: to, Reason: reason})
	p.wake = steps.Sooner(p.wake, p.in.Now.Add(vouchMax))
}

// ready marks a node as unreachable once it has been silent for too long.
func (p *pass) ready(n *api.Node) {
	limit := cmp.Or(p.in.Silence, SilenceMax)
	if n.Outdated() { // it has no session, and is heard only when it tries to get one
		limit = max(limit, agentSilenceMax)
	}
	s := silence(n, p.in, limit, p.nodes*greetCost)
	if since, attached := p.in.Unanswered[n.ID]; attached {
		s.limit = max(limit, agentSilenceMax)
		machine := silent{steps.Later(since, p.in.Resumed), min(limit, machineSilenceMax)}
		if !since.IsZero() && machine.deadline().Before(s.deadline()) {
			s = machine
		}
	}
	if p.reached(s.deadline()) {
		p.mark(n, api.NodeUnreachable, fmt.Sprintf("silent for %s", p.in.Now.Sub(s.since).Round(time.Second)))
	}
}

// unreachable marks a node as down if no other node reaches it, unless the brake holds.
func (p *pass) unreachable(n *api.Node) {
	if p.in.Reached[n.ID] || !p.reached(p.in.Past(n.Since).Add(vouchMax+p.nodes*vouchCost)) {
		return
	}
	if at, ok := p.brake.Until(n.Outage); ok && p.reached(at) {
		p.mark(n, api.NodeDown, "no other node reaches it")
	} else if p.brake.quiet > 0 {
		p.wake = steps.Sooner(p.wake, p.in.Now.Add(recheckEvery))
	}
}

// silence returns since when a node is silent, and for how long it may be. This leader has received nothing from
// before its election, and a node that has just become ready may not have sent its first heartbeat. greet is how long
// the leader may take to accept all nodes.
func silence(n *api.Node, in steps.Input, limit, greet time.Duration) silent {
	s := silent{in.Listening().Add(greet), searchFactor * limit}
	if beat, ok := in.Heartbeats[n.ID]; ok && !beat.Before(in.Listening()) {
		s.since, s.limit = beat, limit
	} else if lostByPeers(n, in) {
		s.limit = limit
	}
	if n.Since.After(s.since) && n.Since.Before(in.Now.Add(limit)) { // else a clock was far ahead
		s.since = n.Since
	}
	return s
}

// lostByPeers reports whether the other nodes have stopped reaching a node since this leader began to listen. Then the
// node is not merely looking for the leader.
func lostByPeers(n *api.Node, in steps.Input) bool {
	c := condition.Find(n.Conditions, api.NodeNetwork, condition.Broken)
	return c != nil && c.Inferred && c.Effect.AtLeast(api.NodeEffectAvoid) && in.Past(c.Since).After(in.Listening())
}
