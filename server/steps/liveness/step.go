package liveness

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// SilenceMax is how long a node may be silent before its processes are replaced, unless the rack is configured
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
// notice that the old leader is gone: that takes 5 to 10 s if the machine has lost its power, and 15 s if it hangs. An
// agent of an older version then waits another 10 s for it.
const searchFactor = 3

// greetCost is how long a leader may take to accept one node. In a large rack, the nodes attach to a new leader one
// after the other, and a node that waits for its turn is not silent.
const greetCost = 5 * time.Millisecond

// If many nodes become silent at once, the fault is more likely on this side than on theirs, and to replace everything
// at once would make things worse. So nothing is replaced for holdMax longer. If the fault lasts, it is real.
const (
	holdFrom    = 4  // nodes
	holdPercent = 30 // of the nodes that were ready
	holdMax     = 2 * time.Minute
)

// silent is a node that passed its deadline.
type silent struct {
	node  api.NodeID
	since time.Time // when it last sent something, or could have
	limit time.Duration
}

// deadline is when the node counts as down.
func (s silent) deadline() time.Time { return s.since.Add(s.limit) }

// Soonest is how soon after it has become ready a node can count as down.
const Soonest = machineSilenceMax

// Step finds the nodes that became silent, and returns when the next one may have been silent for too long.
func Step(v *state.View, in steps.Input) (cmds []state.Command, wake time.Time) {
	limit := in.Silence
	if limit == 0 {
		limit = SilenceMax
	}
	var gone []silent
	ready := 0
	for n := range v.Nodes() {
		if n.Status == api.NodeReady {
			ready++
		}
	}
	for n := range v.Nodes() {
		if n.Status != api.NodeReady {
			continue
		}
		s := silence(n, in, limit, time.Duration(ready)*greetCost)
		if since, attached := in.Unanswered[n.ID]; attached {
			s.limit = max(limit, agentSilenceMax)
			machine := silent{n.ID, since, min(limit, machineSilenceMax)}
			if !since.IsZero() && machine.deadline().Before(s.deadline()) {
				s = machine
			}
		}
		if deadline := s.deadline(); in.Now.Before(deadline) {
			wake = steps.Sooner(wake, deadline)
			continue
		}
		gone = append(gone, s)
	}
	hold := ready >= holdFrom && 100*len(gone) > holdPercent*ready
	for _, s := range gone {
		if until := s.deadline().Add(holdMax); hold && in.Now.Before(until) {
			wake = steps.Sooner(wake, until)
			continue
		}
		cmds = append(cmds, state.SetNodeStatus{
			Node: s.node, Status: api.NodeDown, Reason: fmt.Sprintf("silent for %s", in.Now.Sub(s.since).Round(time.Second)),
		})
	}
	return cmds, wake
}

// silence returns since when a node is silent, and for how long it may be. This leader has received nothing from
// before its election, and a node that has just become ready may not have sent its first heartbeat. greet is how long
// the leader may take to accept all nodes.
func silence(n *api.Node, in steps.Input, limit, greet time.Duration) silent {
	s := silent{n.ID, in.Leader.Add(greet), searchFactor * limit}
	if beat, ok := in.Heartbeats[n.ID]; ok && !beat.Before(in.Leader) {
		s.since, s.limit = beat, limit
	}
	if n.Since.After(s.since) && n.Since.Before(in.Now.Add(limit)) { // else a clock was far ahead
		s.since = n.Since
	}
	return s
}
