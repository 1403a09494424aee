package server

import (
	"context"
	"fmt"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/diskquery"
	"slipway/raftstore/state"
)

// nodeDisksMax is how long a node may take to free and measure its disks.
const nodeDisksMax = 5 * time.Minute

// nodeDisks asks a node what its file systems hold. With free, the node first deletes everything that it can rebuild.
// Only the leader has sessions with nodes.
func (s *Server) nodeDisks(ctx context.Context, node api.NodeID, free bool) ([]api.DiskUsage, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeDisksMax)
	defer cancel()
	v := s.store.View()
	query := diskquery.Query{Free: free, Owners: volumeOwners(v, node)}
	tunnel, err := s.dispatch.Open(ctx, node, &pb.Open{Kind: diskquery.StreamKind, Query: pb.Marshal(query)})
	if err != nil {
		return nil, err
	}
	defer tunnel.Close()
	name := v.NodeName(node)
	answer, err := tunnel.Recv()
	if err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "node %s did not report its disk usage: %w", name, pb.FromError(err))
	}
	if answer.GetFailure() == nil {
		return pb.Unmarshal[[]api.DiskUsage](answer.GetStdout())
	}
	return nil, fmt.Errorf("disks of node %s: %w", name, answer.GetFailure().Err())
}

// volumeOwners returns the owners of the volume directories on a node. Live data comes last, so it wins where a
// directory has several owners.
func volumeOwners(v *state.View, node api.NodeID) diskquery.Owners {
	owners := diskquery.Owners{}
	add := func(dirs []state.Directory, kind api.DiskKind, app api.AppName) {
		for _, dir := range dirs {
			if dir.Node == node {
				owners[dir.Path] = diskquery.Owner{Kind: kind, App: app}
			}
		}
	}
	for deleted := range v.DeletedApps() {
		add(deleted.Directories(), api.DiskDeleted, deleted.App.Name)
	}
	for app := range v.Apps() {
		for _, r := range v.Volumes(app.Name) {
			for _, g := range r.Older {
				add(v.OwnDirectories(r, g), api.DiskDeleted, app.Name)
			}
			live := *r
			live.Older = nil
			add(state.Directories([]*api.VolumeRecord{&live}), api.DiskVolumes, app.Name)
		}
	}
	return owners
}
