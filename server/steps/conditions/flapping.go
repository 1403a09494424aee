package conditions

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/condition"
)

const (
	// A node flaps after flapCount outages within flapWindow, until it has had none for as long.
	flapCount  = 3
	flapWindow = 5 * time.Minute
	// together is how far apart the leader may notice outages that have the same cause.
	together = 15 * time.Second
)

// outages has the recent outages of all nodes.
type outages struct {
	nodes  int // without those that have been silent for long
	starts []time.Time
	sorted bool
}

func (o *outages) add(n *api.Node, now time.Time) {
	recent := func(at time.Time) bool { return now.Sub(at) < 2*flapWindow+together }
	if n.Status == api.NodeReady || recent(n.Since) {
		o.nodes++
	}
	for _, at := range n.Outages {
		if recent(at) {
			o.starts = append(o.starts, at)
		}
	}
}

// shared reports whether at least half of the other nodes fell silent together with a node.
func (o *outages) shared(n *api.Node, at time.Time) bool {
	if !o.sorted {
		slices.SortFunc(o.starts, time.Time.Compare)
		o.sorted = true
	}
	others := countAround(o.starts, at) - countAround(n.Outages, at)
	return others > 0 && 2*others >= o.nodes-1
}

// countAround counts the times in a sorted list that are close to a given one.
func countAround(sorted []time.Time, at time.Time) int {
	from, _ := slices.BinarySearchFunc(sorted, at.Add(-together), time.Time.Compare)
	to, _ := slices.BinarySearchFunc(sorted, at.Add(together), time.Time.Compare)
	return to - from
}

// flapping finds a node that keeps falling silent while the others do not.
func (p *pass) flapping(n *api.Node) *api.NodeCondition {
	if len(n.Outages) < flapCount {
		return nil
	}
	own := slices.DeleteFunc(slices.Clone(n.Outages), func(at time.Time) bool {
		return at.Sub(p.in.Now) > flapWindow || p.outages.shared(n, at) // the clock may have been set back
	})
	if len(own) < flapCount {
		return nil
	}
	last := own[len(own)-1]
	known := condition.Find(n.Conditions, api.NodeAgent, condition.Flapping) != nil
	if !known && last.Sub(own[len(own)-flapCount]) > flapWindow || p.reached(last.Add(flapWindow)) {
		return nil
	}
	return &api.NodeCondition{Part: api.NodeAgent, Reason: condition.Flapping, Effect: api.NodeEffectEvacuate,
		Message: fmt.Sprintf("it has stopped answering %d times within %.0f minutes", flapCount, flapWindow.Minutes())}
}
