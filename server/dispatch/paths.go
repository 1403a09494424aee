package dispatch

import (
	"context"

	"slipway/api"
	"slipway/server/term"
)

// recordPaths stores what a heartbeat says of the ways to other nodes, if that is news. After an error, the next
// heartbeat says it again.
func (s *Server) recordPaths(ctx context.Context, node api.NodeID, paths *api.Paths) {
	report, news := s.cfg.Store.View().PathsOf(node, paths)
	if !news {
		return
	}
	if err := term.Tell(ctx, s.cfg.Store, s.entry(node, report)); err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("report of paths not stored", "node", node, "err", err)
	}
}
