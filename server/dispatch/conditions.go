package dispatch

import (
	"context"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// conditionsOf returns the command that stores what a heartbeat says of a node's conditions, and whether that is news.
// An agent that has just started does not know them yet, so the stored ones stay.
func conditionsOf(v *state.View, node api.NodeID, reported *api.NodeConditions) (cmd state.SetConditions, news bool) {
	n, known := v.Node(node)
	if !known || reported == nil {
		return cmd, false
	}
	cmd = state.SetConditions{Node: node, Conditions: condition.Complete(n, *reported)}
	return cmd, cmd.IsNews(v)
}

// recordConditions stores the conditions of a node. After an error, the next heartbeat brings them again.
func (s *Server) recordConditions(ctx context.Context, node api.NodeID, reported *api.NodeConditions) {
	cmd, news := conditionsOf(s.cfg.Store.View(), node, reported)
	if !news {
		return
	}
	if err := term.Tell(ctx, s.cfg.Store, s.entry(node, cmd)); err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("conditions of a node not stored", "node", node, "err", err)
	}
}
