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
