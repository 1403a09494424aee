package control

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/lease"
	"slipway/raftstore/state"
	"slipway/server/steps/edge"
)

// ListNodes lists the nodes.
func (s *Server) ListNodes(ctx context.Context, _ *pb.ListNodesRequest) ([]api.Node, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []api.Node
	for n := range v.Nodes() {
		nodes = append(nodes, *s.shown(ctx, n))
	}
	return nodes, nil
}

// shown returns a node as the caller may see it: without its proof, and the volumes of other apps.
func (s *Server) shown(ctx context.Context, stored *api.Node) *api.Node {
	n := *stored
	n.ProofHash, n.LastRepair = "", ""
	n.Unowned = slices.DeleteFunc(slices.Clone(n.Unowned), func(dir string) bool {
		app, _, _ := strings.Cut(dir, "/")
		return !s.cfg.Callers.Visible(ctx, api.AppName(app))
	})
	if n.Disk != nil {
		n.Disk = new(*n.Disk)
		n.Disk.Oversized = slices.DeleteFunc(slices.Clone(n.Disk.Oversized), func(v api.OversizedVolume) bool {
			return !s.cfg.Callers.Visible(ctx, v.App)
		})
	}
	return &n
}

// GetNode describes a node, with those of its processes that belong to apps that the caller may see.
func (s *Server) GetNode(ctx context.Context, r *pb.NodeRequest) (*api.NodeInfo, error) {
	v, n, err := s.readNode(ctx, r.GetNode())
	if err != nil {
		return nil, err
	}
	info := api.NodeInfo{Node: *s.shown(ctx, n), Used: v.Used(n.ID).Amount, Processes: []api.ProcessInfo{}}
	for _, r := range v.VolumesOn(n.ID) {
		if s.cfg.Callers.Visible(ctx, r.App) {
			info.Volumes = append(info.Volumes, *r)
		}
	}
	info.Traffic = edge.Traffic(v, n)
	commands := s.commands(ctx, v)
	for p := range v.ProcessesOn(n.ID) {
		if s.cfg.Callers.Visible(ctx, p.App) {
			one := processInfo(v, p)
			one.Command = commands(p)
			info.Processes = append(info.Processes, one)
		}
	}
	return &info, nil
}

// UpdateNode changes the settings of a node that operators control.
func (s *Server) UpdateNode(ctx context.Context, r *pb.UpdateNodeRequest) (*api.Node, error) {
	_, n, err := s.readNode(ctx, r.GetNode())
	if err != nil {
		return nil, err
	}
	cmd := state.UpdateNode{Node: n.ID, Cordoned: r.Cordoned, Draining: r.Draining,
		Label: r.GetLabels(), Unlabel: r.GetUnlabel()}
	if r.DeadlineSeconds != nil {
		if err := checkDeadline(n, r); err != nil {
			return nil, err
		}
		cmd.Deadline = s.cfg.Now().Add(time.Duration(r.GetDeadlineSeconds()) * time.Second)
	}
	if r.Pool != nil {
		pool := api.PoolName(r.GetPool())
		if err := api.CheckName("pool", r.GetPool()); err != nil {
			return nil, err
		}
		cmd.Pool = &pool
	}
	if err := checkLabels(r.GetLabels(), r.GetUnlabel()); err != nil {
		return nil, err
	}
	if cmd.Cordoned == nil && cmd.Draining == nil && cmd.Pool == nil && len(cmd.Label)+len(cmd.Unlabel) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "node %s: you named nothing to change", n.Name)
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "node", cmd); err != nil {
		return nil, err
	}
	_, n, err = s.readNode(ctx, string(n.ID))
	if err != nil {
		return nil, err
	}
	return s.shown(ctx, n), nil
}

// deadlineDaysMax limits the deadline of a drain.
const deadlineDaysMax = 365

// checkDeadline returns an error if a request cannot set the deadline of a drain.
func checkDeadline(n *api.Node, r *pb.UpdateNodeRequest) error {
	switch seconds := r.GetDeadlineSeconds(); {
	case !r.GetDraining():
		return api.Errorf(api.CodeInvalid, "node %s: only a drain can have a deadline; set draining too", n.Name)
	case seconds < 0 || seconds > deadlineDaysMax*24*60*60:
		return api.Errorf(api.CodeInvalid, "node %s: the deadline must be between 0 and %d days", n.Name, deadlineDaysMax)
	}
	return nil
}

// SpreadCopies moves the next copy that is spread unevenly, unless one is moving already.
func (s *Server) SpreadCopies(ctx context.Context, r *pb.SpreadCopiesRequest) (*api.Spreading, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	out := &api.Spreading{Moving: []api.ProcessID{}}
	for p := range v.LiveProcesses() {
		n, ok := v.Node(p.Node)
		if ok && p.Displaced == api.DisplacedMoving && n.Eligible() && n.Conditions.With(api.NodeEffectEvacuate) == nil {
			out.Moving = append(out.Moving, p.ID)
		}
	}
	if len(out.Moving) > 0 {
		return out, nil
	}
	move, ok := s.cfg.Spread(v, s.cfg.Now())
	if !ok {
		return out, nil
	}
	out.Moving = move.Processes
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "spread", move)
	return out, err
}

// RemoveNode removes a node that is silent or runs nothing from the rack.
func (s *Server) RemoveNode(ctx context.Context, r *pb.NodeRequest) error {
	req := s.request(ctx, r.GetRequestId())
	v, n, err := s.readNode(ctx, r.GetNode())
	if err != nil {
		return s.repeated(req, "node", err)
	}
	for p := range v.ProcessesOn(n.ID) {
		spec, ok := v.Spec(p.Release, p.Service)
		if ok && p.Kind == api.KindService && spec.Pinned() && n.Status == api.NodeReady {
			return api.Errorf(api.CodeConflict,
				"node %s runs %s, whose data would be lost; move it with: slipway nodes drain %s; to give up the data instead, stop its agent, and remove the node when it is no longer ready",
				n.Name, p.Key(), n.ID)
		}
	}
	for _, record := range v.VolumesOn(n.ID) {
		if record.Moving() { // its copies may have stopped already
			return api.Errorf(api.CodeConflict,
				"the data of %s has not left node %s yet, and would be lost; wait for the move: slipway volumes -a %s",
				record.Key(), n.Name, record.App)
		}
	}
	if p := leasedOn(v, n); p != nil && !v.Rack().LeasesExtended.IsZero() {
		return api.Errorf(api.CodeConflict, "node %s may still be running %s, which must never run twice; its lease may "+
			"have been extended when the server stopped, so try again %.0f minutes after the server's start",
			n.Name, p.Key(), (lease.ExtendedWait + time.Minute/2).Minutes())
	} else if p != nil {
		return api.Errorf(api.CodeConflict,
			"node %s may still be running %s, which must never run twice; try again in %.0f seconds, when its lease has ended",
			n.Name, p.Key(), max(lease.RenewEvery, n.Outage.Since.Add(lease.Wait+time.Second).Sub(s.cfg.Now())).Seconds())
	}
	_, err = s.propose(ctx, req, "node", state.RemoveNode{Node: n.ID})
	return err
}

// leasedOn returns a process of a silent node whose lease may not have ended yet, or nil.
func leasedOn(v *state.View, n *api.Node) *api.Process {
	if n.Outage == nil {
		return nil
	}
	for p := range v.ProcessesOn(n.ID) {
		if v.Exclusive(p) && !slices.Contains(n.Outage.Unleased, p.ID) {
			return p
		}
	}
	return nil
}

// readNode returns a view and a node in it, named by its ID or its name.
func (s *Server) readNode(ctx context.Context, ref string) (*state.View, *api.Node, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	if ref == "" {
		return v, nil, api.Errorf(api.CodeInvalid, "no node is named")
	}
	id, err := s.inspector(v).node(ref)
	if err != nil {
		return v, nil, err
	}
	n, _ := v.Node(id)
	return v, n, nil
}

// labelValueMax limits the value of a label. Constraints can refer to labels: node.label.zone = a.
const labelValueMax = 256 // bytes

var (
	labelName  = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$`)
	labelValue = regexp.MustCompile(`^[\x21-\x7e]([\x20-\x7e]*[\x21-\x7e])?$`)
)

// checkLabels returns an error if labels cannot be set or removed.
func checkLabels(labels map[string]string, unlabel []string) error {
	for name, value := range labels {
		switch {
		case !labelName.MatchString(name):
			return api.Errorf(api.CodeInvalid,
				"label name %.80q is not 1 to 63 letters, digits, dots, dashes, underscores and slashes", name)
		case len(value) > labelValueMax || !labelValue.MatchString(value):
			return api.Errorf(api.CodeInvalid, "label %s: value %.80q is not 1 to %d printable characters of ASCII",
				name, value, labelValueMax)
		case slices.Contains(unlabel, name):
			return api.Errorf(api.CodeInvalid, "you cannot set and remove label %s at once", name)
		}
		if err := edge.CheckLabel(name, value); err != nil {
			return err
		}
	}
	return nil
}
