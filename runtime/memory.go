package runtime

import "slipway/api"

// OOMScore is the default oom_score_adj of every process in a container, in thousandths of the node's memory. If the
// node runs out of memory, the kernel kills containers before the node's own programs (0), the agent (-900) and
// containerd (-999), whose score they would otherwise inherit.
const OOMScore = 100

// Evictor is implemented by engines whose containers use the memory of this machine. Its methods do not need the
// engine's daemon, which may be too slow to answer when memory is short.
type Evictor interface {
	// SetOOMScore replaces the Spec.OOMScore of a container, for its current processes and for later execs. Call it for
	// each container that another instance of the engine has created.
	SetOOMScore(id api.ProcessID, score int)
	// Evict kills a container to free its memory. Its exit has NodeOOM set.
	Evict(id api.ProcessID) error
	// LimitGrowth lets all containers together take at most this much more memory than they use now. Their cached files
	// count as part of the growth. 0 removes the limit.
	LimitGrowth(more api.Bytes) error
}
