package control

import (
	"context"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// beginMove hands a move to the leader; see package moves. If that move is in progress already, it returns its record.
func (s *Server) beginMove(ctx context.Context, r *pb.MoveResourceRequest) (*managed.Move, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	cmd := state.BeginAWSMove{
		App: a.Name, Operation: req.ids.Operation(), Resource: api.ResourceName(r.GetResource()), To: r.GetTo(),
	}
	if begun := begunMove(v, cmd); begun != nil {
		return begun, nil
	}
	if err := checkRuns(v, a, api.OpAWSMove); err != nil {
		return nil, err
	}
	m, err := s.readMove(ctx, r)
	if err != nil {
		return nil, err
	}
	if m.Done {
		return nil, api.Errorf(api.CodeConflict, "resource %s has moved already: it is a %s", m.Name, m.Type)
	}
	if _, _, err := s.retyped(m); err != nil {
		return nil, err
	}
	if _, err := s.propose(ctx, req, "begin", cmd); err != nil {
		return nil, err
	}
	if begun := begunMove(s.cfg.Store.View(), cmd); begun != nil {
		return begun, nil
	}
	return nil, api.NotFound("app", r.GetApp(), nil)
}

// begunMove returns the move that a command has begun, or one in progress that does the same; nil for none.
func begunMove(v *state.View, cmd state.BeginAWSMove) *managed.Move {
	a, ok := v.App(cmd.App)
	if !ok {
		return nil
	}
	for _, op := range a.Operations.All() {
		driven := op.Kind == api.OpAWSMove && op.Ended.IsZero() && op.Failure == ""
		if op.ID == cmd.Operation || driven && op.Resource == cmd.Resource && op.To == cmd.To {
			return &managed.Move{Name: op.Resource, RackDrives: true, Operation: op}
		}
	}
	return nil
}

// moveSteps implements moves.Steps.
type moveSteps struct{ s *Server }

// Take implements moves.Steps.
func (c moveSteps) Take(
	ctx context.Context, app api.AppName, op *api.AppOperation, step managed.MoveStep,
) (*managed.Move, error) {
	ctx = c.s.cfg.As(ctx, op.Author, app)
	r := &pb.MoveResourceRequest{App: string(app), Resource: string(op.Resource), To: op.To, Step: string(step)}
	m, err := c.s.readMove(ctx, r)
	if err != nil {
		return nil, err
	}
	switch step {
	case managed.MoveCreate:
		err = c.s.createToMove(ctx, m, r)
	case managed.MoveStop:
		err = c.s.stopToMove(ctx, m, r)
	case managed.MoveSwitch:
		err = c.s.changeToMove(ctx, m, r)
	}
	return &m.Move, err
}

// Undo implements moves.Steps.
func (c moveSteps) Undo(ctx context.Context, app api.AppName, why string) error {
	return c.s.undoMove(ctx, app, request{actor: "slipway resources move", reason: why, ids: api.NewIDs(c.s.cfg.Rand())})
}
