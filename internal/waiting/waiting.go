package waiting

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pools"
)

// The reasons for which a wait is given up.
const (
	NodeDown  api.Reason = "node_down"  // a node that the work needs is down, or the rack has no nodes
	Stuck     api.Reason = "stuck"      // nothing in progress will unblock the work
	PoolGrows api.Reason = "pool_grows" // a pool may add a node
	Queued    api.Reason = "queued"     // other work has to end first
	TimedOut  api.Reason = "timed_out"  // the user's own limit has passed
)

// How long an obstacle may last.
const (
	RebootMax = 3 * time.Minute
	GrowthMax = 20 * time.Minute
	QueueMax  = 6 * time.Hour
	// Shortest applies to a node that has been down for long. It may be starting right now.
	Shortest = 10 * time.Second
)

// Facts are what is known about work that has not ended.
type Facts struct {
	// Nodes could each do the work, if they were up and had room.
	Nodes []*api.Node
	// Blocked says why the work does not proceed; "" if it does, as far as the caller knows. The text is only quoted.
	Blocked string
	// Queued means that other work is ahead, and Grows that a pool may add a node for this work.
	Queued, Grows bool
}

// Obstacle is what holds work up. The zero value is none.
type Obstacle struct {
	Reason api.Reason
	Text   string
	// Patience is how long it may last. Since is when it began; zero if the facts do not say.
	Patience time.Duration
	Since    time.Time
}

// Judge returns what holds work up.
func Judge(f Facts, now time.Time) Obstacle {
	last, up := lastDown(f.Nodes)
	switch {
	case up && f.Blocked == "":
		return Obstacle{}
	case up && f.Queued:
		return Obstacle{Reason: Queued, Text: f.Blocked, Patience: QueueMax}
	case f.Grows:
		text := cmp.Or(f.Blocked, "no node is up") + ", and no pool has added a suitable node yet"
		return Obstacle{Reason: PoolGrows, Text: text, Patience: GrowthMax}
	case len(f.Nodes) == 0:
		return Obstacle{Reason: NodeDown, Text: "the rack has no nodes (see: slipway nodes add)", Patience: RebootMax}
	case !up:
		return Obstacle{Reason: NodeDown, Text: outage(last), Patience: RebootMax, Since: downSince(last, now)}
	case last != nil && now.Sub(downSince(last, now)) < RebootMax:
		return Obstacle{Reason: NodeDown, Text: f.Blocked + "; " + outage(last), Patience: RebootMax}
	}
	return Obstacle{Reason: Stuck, Text: f.Blocked, Patience: RebootMax}
}

// JudgePinned is Judge for work that needs each of some nodes, given by ID or name, and no others.
func JudgePinned(f Facts, needed []string, now time.Time) Obstacle {
	for _, n := range f.Nodes {
		if !isUp(n) && (slices.Contains(needed, string(n.ID)) || slices.Contains(needed, n.Name)) {
			return Judge(Facts{Nodes: []*api.Node{n}}, now)
		}
	}
	if f.Blocked == "" {
		return Obstacle{}
	}
	return Obstacle{Reason: Stuck, Text: f.Blocked, Patience: RebootMax}
}

// CanGrow reports whether the rack may add a node to a pool. nodes are all those of the rack.
func CanGrow(p pools.Pool, nodes iter.Seq[*api.Node]) bool {
	usable := 0
	for n := range nodes {
		if n.Pool == p.Name && n.Eligible() {
			usable++
		}
	}
	return p.Growth != nil && usable < p.Growth.Max
}

// isUp reports whether a node answers and is not shutting down.
func isUp(n *api.Node) bool { return n.Status == api.NodeReady && !n.Rebooting && !n.Stopping }

// lastDown returns the node that went down last, or nil, and whether any node is up.
func lastDown(nodes []*api.Node) (last *api.Node, up bool) {
	for _, n := range nodes {
		switch {
		case isUp(n):
			up = true
		case last == nil, n.Status == api.NodeReady, last.Status != api.NodeReady && n.Since.After(last.Since):
			last = n
		}
	}
	return last, up
}

// downSince returns when a node went down, or now if it is still shutting down.
func downSince(n *api.Node, now time.Time) time.Time {
	if n.Status == api.NodeReady {
		return now
	}
	return n.Since
}

func outage(n *api.Node) string {
	status := string(n.Status)
	if n.Status == api.NodeReady {
		status = "shutting down"
	}
	return fmt.Sprintf("node %s is %s (see: slipway nodes)", cmp.Or(n.Name, string(n.ID)), status)
}

// Clock remembers for how long one piece of work has been held up. The zero value is ready to use.
type Clock struct {
	patience time.Duration
	seen     time.Time
}

// Deadline returns when to give up if an obstacle stays; zero for no obstacle. The count starts again when the work
// proceeds, or meets an obstacle with a different patience.
func (c *Clock) Deadline(o Obstacle, now time.Time) time.Time {
	if o.Patience != c.patience || now.Before(c.seen) {
		c.patience, c.seen = o.Patience, now
	}
	switch {
	case o.Reason == "":
		return time.Time{}
	case o.Since.IsZero() || o.Since.After(c.seen):
		return c.seen.Add(o.Patience)
	}
	return c.seen.Add(max(Shortest, o.Patience-c.seen.Sub(o.Since)))
}
