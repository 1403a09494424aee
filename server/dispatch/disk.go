package dispatch

import (
	"context"

	"slipway/api"
	"slipway/raftstore/nodes"
	"slipway/raftstore/state"
)

// recordDisk stores what a heartbeat says of the node's disk, if that is news.
func (s *Server) recordDisk(ctx context.Context, node api.NodeID, beat api.Heartbeat) error {
	v := s.cfg.Store.View()
	n, known := v.Node(node)
	if !known || v.Format() < state.FormatVolumes {
		return nil
	}
	if beat.VolumesPending && beat.Disk != nil && n.Disk != nil {
		beat.Disk.Oversized = n.Disk.Oversized
	}
	if !nodes.DiskMoved(n.Disk, beat.Disk) {
		return nil
	}
	_, err := s.cfg.Store.Propose(ctx, s.entry(node, state.ReportDisk{Node: node, Disk: beat.Disk}))
	return err
}
