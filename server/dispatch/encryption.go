package dispatch

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// recordWireGuard stores what a heartbeat says of the node's WireGuard, if that is news. After an error, the next
// heartbeat says it again.
func (s *Server) recordWireGuard(ctx context.Context, node api.NodeID, w *api.WireGuard) {
	report := state.ReportWireGuard{Node: node, WireGuard: w}
	if !report.IsNews(s.cfg.Store.View()) {
		return
	}
	if err := term.Tell(ctx, s.cfg.Store, s.entry(node, report)); err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("report of WireGuard not stored", "node", node, "err", err)
	}
}

// peerOf returns what other nodes must know of a node. Without encryption, that is only where it is.
func peerOf(n *api.Node, phase api.EncryptionPhase) *pb.Peer {
	p := &pb.Peer{Node: string(n.ID), Addr: n.Addr, Subnet: n.Subnet, Encryption: string(phase)}
	p.Silent = n.Outage != nil
	if phase == api.EncryptionOff {
		return p
	}
	p.Down = n.Status == api.NodeDown
	if n.WireGuard != nil {
		p.Wireguard = pb.Marshal(n.WireGuard)
	}
	return p
}
