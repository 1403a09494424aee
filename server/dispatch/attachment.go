package dispatch

import (
	"slipway/api"
	"slipway/raftstore/state"
)

// Attachment decides which states a session may send to its agent. It is pure, and the simulator uses it too.
//
// A registration can take processes from a node, or give it tasks back, and the leader's documents lag behind the
// state. With assignments from before its registration, an agent would start a task a second time, or stop one that is
// still wanted.
type Attachment struct {
	index uint64 // of a state that includes the node's registration
}

// NewAttachment returns the attachment of a node whose agent attaches while v is the newest state. It fails if the node
// has been marked as silent since it registered.
func NewAttachment(v *state.View, node api.NodeID) (Attachment, error) {
	if n, known := v.Node(node); !known || n.Status != api.NodeReady {
		return Attachment{}, api.Errorf(api.CodeConflict, "node %q was silent; it has to register again", node)
	}
	return Attachment{index: v.Index()}, nil
}

// MaySend reports whether the agent may get its assignments from a state.
func (a Attachment) MaySend(v *state.View) bool {
	return v.Index() >= a.index
}
