package dispatch

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// A large job changes the assignments of most nodes all the time. So nodes whose only news are tasks wait in a backlog,
// and all other assignments pass them. The backlog also waits, for wakeMax at most, while more than storingMax reports
// are on their way into the log: those of a deployment would queue behind the ones that it causes.
const storingMax = 1000

// A deployment takes many steps, and each one waits for the work on tasks that has begun. So for yieldFor after a copy
// has changed, the backlog gets only one part in yieldShare of the time.
const (
	yieldFor   = 2 * time.Second
	yieldShare = 16
)

// backlog has the nodes that wait to be told of tasks or of images, each once, in the order of their arrival.
type backlog struct {
	nodes []api.NodeID
	has   map[api.NodeID]bool
	woke  time.Time     // when the last of them were woken
	cost  time.Duration // of those, estimated

	yieldsUntil time.Time
}

func (b *backlog) add(node api.NodeID) {
	if b.has == nil {
		b.has = map[api.NodeID]bool{}
	}
	if !b.has[node] {
		b.has[node], b.nodes = true, append(b.nodes, node)
	}
}

// deferTasks moves the nodes whose only news are tasks from the changes to the backlog.
func (k *pacer) deferTasks(before, now *state.View, ch state.Changes) {
	if ch.All || len(ch.Assigned) == 0 || !hasJobs(now) {
		return
	}
	for _, node := range byProcess(ch.Assigned) {
		if onlyTasks(before, now, node) {
			delete(ch.Assigned, node)
			k.backlog.add(node)
		}
	}
}

// byProcess returns nodes in the order of their processes.
func byProcess(assigned map[api.NodeID]api.ProcessID) []api.NodeID {
	return slices.SortedFunc(maps.Keys(assigned), func(a, b api.NodeID) int {
		return cmp.Compare(assigned[a], assigned[b])
	})
}

func hasJobs(v *state.View) bool {
	for range v.JobsOpen() {
		return true
	}
	return false
}

// onlyTasks reports whether a node has nothing to stop, and nothing to start but tasks.
func onlyTasks(before, now *state.View, node api.NodeID) bool {
	diff := compare(slices.Collect(before.AssignedTo(node)), now.AssignedTo(node))
	for _, a := range diff.fresh {
		if p, _ := now.Process(a.ID); p.Kind != api.KindTask || a.Desired != api.DesiredRun {
			return false
		}
	}
	return !slices.ContainsFunc(diff.gone, func(id string) bool {
		p, _ := before.Process(api.ProcessID(id))
		return p.Kind != api.KindTask
	})
}

// backlogTurn returns how long the backlog must wait.
func (k *pacer) backlogTurn(now time.Time) time.Duration {
	b := &k.backlog
	switch rest := b.woke.Add(yieldShare * b.cost).Sub(now); {
	case len(b.nodes) == 0:
		return math.MaxInt64
	case now.Before(b.yieldsUntil) && rest > 0:
		return rest
	case k.server.storing.Load() > storingMax && now.Sub(b.woke) < wakeMax:
		return time.Millisecond // nothing signals fewer, so poll
	}
	return k.turn(now, assignedCost)
}

// wakeBacklog wakes the first sessions of the backlog.
func (k *pacer) wakeBacklog() {
	b := &k.backlog
	first := b.nodes[:min(len(b.nodes), batch(assignedCost))]
	b.nodes, b.woke, b.cost = b.nodes[len(first):], time.Now(), time.Duration(len(first))*assignedCost
	for _, node := range first {
		delete(b.has, node)
	}
	k.poke(k.server.outdate(first), assignedCost)
}
