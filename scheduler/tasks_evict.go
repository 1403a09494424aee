package scheduler

import (
	"slices"

	"slipway/api"
)

// taskPriority is the priority of a task in an eviction. With it, tasks cost less than any copy.
const taskPriority = -1

// oneOffPriority lets a process evict only the tasks that can run again.
const oneOffPriority = 1

// enoughWays is how many nodes more than needed an eviction compares, of those where only tasks would stop.
const enoughWays = 16

func isTask(p *api.Process) bool { return p.Kind == api.KindTask }

// runsTasks reports whether a node has tasks. A plan reads each node once, however many processes wait for it.
func (r *run) runsTasks(i int32) bool {
	if has, known := r.hasTasks[i]; known {
		return has
	}
	if r.hasTasks == nil {
		r.hasTasks = map[int32]bool{}
	}
	r.hasTasks[i] = false
	for p := range r.state.TransientOn(r.cluster.ids[i]) {
		if isTask(p) {
			r.hasTasks[i] = true
			break
		}
	}
	return r.hasTasks[i]
}

// displace makes tasks give way to a one-off, a hook or a build that found no node. It returns what that waits for
// then; "" if tasks are not what it lacks.
func (r *run) displace(nodes *search) string {
	if !slices.ContainsFunc(nodes.fullNodes(), r.runsTasks) {
		return ""
	}
	waiting := newReasons(api.Amount{})
	nodes.q.priority = oneOffPriority
	if r.makeRoom(nodes, 1, waiting) > 0 {
		return ""
	}
	return waiting.causes()
}

// arrive makes tasks give way until a node has the room for copies whose data are on their way, and keeps the room. If
// the node is too small even without them, none stops.
func (r *run) arrive(a api.Arrival) {
	i, known := r.cluster.index[a.Node]
	if !known || r.cluster.table[i].status != ready {
		return
	}
	r.promised[i] = true
	fits := func(gone []*api.Process) bool {
		row := &r.cluster.table[i]
		free, addresses := row.free, int(row.addresses)
		for _, p := range slices.Concat(r.ending(i), gone) {
			free, addresses = free.Add(p.Ask), addresses+p.Kind.Addresses()
		}
		return a.Ask.Fits(free) && addresses > 0
	}
	tasks, priority := r.evictable(i, oneOffPriority+1, a.Key)
	tasks = slices.DeleteFunc(tasks, func(p *api.Process) bool { return !isTask(p) })
	if !fits(tasks) {
		return
	}
	for _, p := range greedy(i, tasks, priority, fits).victims {
		r.stop(p, api.StopEviction, "makes room for "+a.Key.String())
		r.victims[p.ID] = true
	}
	r.cluster.take(i, &shape{ask: a.Ask, addresses: 1}, nil)
}
