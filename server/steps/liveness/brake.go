package liveness

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

const (
	// Many nodes are silent if they are at least holdFrom, and more than holdPercent of the rack.
	holdFrom    = 2
	holdPercent = 30
	// HoldMax is how long the rack waits while many nodes are silent. If the fault lasts longer, it is real.
	HoldMax = 2 * time.Minute
	// returnMax is how long the other nodes get to reconnect after the first one, or to find a new leader. A node that
	// went down less than this before another fell silent counts as part of the same fault.
	returnMax = 30 * time.Second
)

// Brake says when the rack may act on the silence of a node. Replacing the work of many nodes at once would pile it
// onto the few that are left, or onto the first one that returns.
type Brake struct {
	in            steps.Input
	heard, silent int
	quiet         int         // silent nodes that are still ready
	down          []time.Time // when each node that is down fell silent
	returned      []*api.Node // those that were silent a moment ago
	oldest        time.Time   // since when one of the nodes that the leader hears has been ready
}

// NewBrake counts the silent nodes. With heartbeats, it includes those that are about to become unreachable: nodes that
// are cut off together do not reach their deadlines together.
func NewBrake(v *state.View, in steps.Input) Brake {
	b := Brake{in: in}
	for n := range v.Nodes() {
		switch {
		case n.Status == api.NodeDown:
			if n.Outage != nil {
				b.down = append(b.down, n.Outage.Since)
			}
		case n.Status == api.NodeUnreachable:
			b.silent++
		case in.Heartbeats != nil && quiet(n, in):
			b.silent++
			b.quiet++
		default:
			b.heard++
			b.oldest = steps.Sooner(b.oldest, in.Past(n.Since))
			if len(n.Outages) > 0 && in.Now.Sub(n.Since) < returnMax {
				b.returned = append(b.returned, n)
			}
		}
	}
	return b
}

// quiet reports whether a ready node has missed an answer or a heartbeat.
func quiet(n *api.Node, in steps.Input) bool {
	since, attached := in.Unanswered[n.ID]
	age := in.Now.Sub(in.Heartbeats[n.ID])
	if attached {
		return !since.IsZero() || age > SilenceMax
	}
	return age > SilenceMax/2
}

// many reports whether a large part of the rack is silent, together with a node that fell silent at a time.
func (b Brake) many(since time.Time) bool {
	silent := b.silent
	for _, at := range b.down {
		if since.Sub(at) < returnMax {
			silent++
		}
	}
	return silent >= holdFrom && 100*silent > holdPercent*(silent+b.heard)
}

// Until returns from when the rack may act on an outage. ok is false while the leader hears no node at all: then there
// is no witness, and no place for successors.
func (b Brake) Until(o *api.NodeOutage) (at time.Time, ok bool) {
	since := b.in.Past(o.Since)
	at = since
	if b.many(since) {
		at = since.Add(HoldMax)
	}
	if resumed := steps.Later(b.in.Listening(), b.oldest); resumed.After(since) {
		at = steps.Later(at, resumed.Add(returnMax))
	}
	for _, n := range b.returned {
		if together := n.Outages[len(n.Outages)-1].Sub(since).Abs() < SilenceMax; together && n.Since.After(since) {
			at = steps.Later(at, b.in.Past(n.Since).Add(returnMax))
		}
	}
	return at, b.heard > 0
}
