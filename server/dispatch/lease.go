package dispatch

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/engines"
	"slipway/internal/lease"
	"slipway/raftstore/state"
)

// RenewLease lets the exclusive processes of a ready node run on. A majority must confirm the leader first: one that
// was paused may not know yet that its successor has given the node up.
func (s *Server) RenewLease(ctx context.Context, r *pb.RenewLeaseRequest) (*pb.RenewLeaseReply, error) {
	node := api.NodeID(r.GetNode())
	if err := s.cfg.Authorize(ctx, node); err != nil {
		return nil, pb.Error(err)
	}
	if err := s.requireLeader(func(md metadata.MD) { _ = grpc.SetTrailer(ctx, md) }); err != nil {
		return nil, pb.Error(err)
	}
	v, err := s.cfg.ConfirmedView(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	reply, err := leasesOf(v, node)
	if err == nil && s.extending.Load() && !v.Rack().LeasesExtended.IsZero() {
		reply.DurationMs = lease.Extended.Milliseconds()
	}
	return reply, pb.Error(err)
}

// GrantExtendedLeases answers renewals with extended leases from now on, and returns when every node has had time to
// renew. state.ExtendLeases must have been committed just before, and the server must stop right afterwards.
func (s *Server) GrantExtendedLeases(ctx context.Context) {
	s.extending.Store(true)
	select {
	case <-ctx.Done():
	case <-time.After(lease.ExtendFor):
	}
}

// leasesOf returns the leases of a node. A database that could have standbys but has none is listed as exempt. Its node
// restarts it only with that confirmation, because standbys can be added without a new assignment.
func leasesOf(v *state.View, node api.NodeID) (*pb.RenewLeaseReply, error) {
	n, known := v.Node(node)
	if !known {
		return nil, api.NotFound("node", string(node), nil)
	}
	if n.Status != api.NodeReady {
		return nil, api.Errorf(api.CodeConflict, "node %s is %s, and gets no lease until its agent is back", n.Name, n.Status)
	}
	reply := &pb.RenewLeaseReply{DurationMs: lease.Duration.Milliseconds()}
	for p := range v.ProcessesOn(node) {
		switch {
		case v.NeedsLease(p):
			reply.Leased = append(reply.Leased, string(p.ID))
		case v.Exclusive(p), canReplicate(v, p) && !replicated(v, p):
			reply.Exempt = append(reply.Exempt, string(p.ID))
		}
	}
	return reply, nil
}

// canReplicate reports whether a process is the server of a type of database that can have standbys.
func canReplicate(v *state.View, p *api.Process) bool {
	spec, ok := v.Spec(p.Release, p.Service)
	return ok && p.Kind == api.KindService && engines.Of(spec.Resource).Standbys.Can()
}

// replicated reports whether a process is a server of a database with standbys.
func replicated(v *state.View, p *api.Process) bool {
	hasStandbys := func(r *api.VolumeRecord) bool { return len(r.Standbys) > 0 }
	return p.Kind == api.KindStandby || canReplicate(v, p) && slices.ContainsFunc(v.RecordedVolumes(p.Key()), hasStandbys)
}
