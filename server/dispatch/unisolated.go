package dispatch

import (
	"slipway/api"
	"slipway/raftstore/state"
)

// refuseUnisolated returns an error for a node that joins although it cannot keep apps apart. A node that has worked
// in the rack before may go on, and has a trouble.
func (s *Server) refuseUnisolated(node *api.Node) error {
	if node.NoIsolation() == "" || node.Problem != "" || s.cfg.Development || hasStarted(s.cfg.Store.View(), node.ID) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "node %s cannot join, because it cannot keep apps apart: %s; %s",
		node.Name, node.NoIsolation(), api.NoIsolationRemedy)
}

// hasStarted reports whether the agent of a node has ever run. A new node is on record as soon as it has asked for its
// subnet, but without a ProofHash. The oldest agents had none either.
func hasStarted(v *state.View, id api.NodeID) bool {
	for range v.ProcessesOn(id) {
		return true
	}
	n, known := v.Node(id)
	return known && n.ProofHash != ""
}
