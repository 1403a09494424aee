package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/panics"
	"slipway/raftstore/state"
	"slipway/server/steps/operations"
	"slipway/server/term"
)

// BeginClone creates the clone of an app. The leader fills and deploys it.
func (s *Server) BeginClone(ctx context.Context, r *pb.CloneAppRequest) (*api.Operation, error) {
	return document(s.beginClone(ctx, r))
}

func (s *Server) beginClone(ctx context.Context, r *pb.CloneAppRequest) (op api.Operation, err error) {
	v, app, release, err := s.newClone(ctx, r)
	if err != nil {
		return op, err
	}
	if err := needOperations(v); err != nil {
		return op, err
	}
	req := s.request(ctx, r.GetRequestId())
	cmd := state.BeginClone{Clone: req.ids.Operation(), App: app, Release: release.ID, Data: r.GetData()}
	if len(r.GetEnv()) > 0 {
		if cmd.Env, err = seal(s.secrets.keyring, r.GetEnv(), "clone/"+string(cmd.Clone)); err != nil {
			return op, err
		}
	}
	if _, err := s.propose(ctx, req, "clone", cmd); err != nil {
		return op, err
	}
	return s.findOperation(ctx, s.cfg.Store.View(), app.Origin, cmd.Clone)
}

// runClones takes each clone through its stages, until ctx ends.
func (s *Server) runClones(ctx context.Context) error {
	term.Each(ctx, s.cfg.Store, term.Work[api.OperationID, api.OperationID]{
		Wanted: func(v *state.View) map[api.OperationID]api.OperationID {
			open := map[api.OperationID]api.OperationID{}
			for c := range v.Clones() {
				if c.Ended.IsZero() {
					open[c.ID] = c.ID
				}
			}
			return open
		},
		Rest: workRest, Do: s.advanceClone, Failed: "clone not advanced", Log: s.cfg.Log,
	})
	return nil
}

// advanceClone takes the next step of a clone. One refusal may be due to a change in between; a second one ends it.
func (s *Server) advanceClone(ctx context.Context, id api.OperationID) error {
	step := func() error { return s.stepClone(ctx, id) }
	err := panics.Catch(ctx, step)
	if err != nil && !isTemporary(err) {
		err = panics.Catch(ctx, step)
	}
	if err == nil || isTemporary(err) {
		return err
	}
	return term.Unrefused(term.Try(ctx, s.cfg.Store, s.cfg.Now, state.EndClone{Clone: id, Failure: err.Error()}))
}

// stepClone does what a clone needs now, in the name of its author.
func (s *Server) stepClone(ctx context.Context, id api.OperationID) error {
	v := s.cfg.Store.View()
	c, ok := v.Clone(id)
	if !ok || !c.Ended.IsZero() {
		return nil
	}
	ctx = pb.Received(s.cfg.As(ctx, c.Author, c.App), c.Why)
	switch next := operations.NextOfClone(v, c, api.NewIDs(s.cfg.Rand())); {
	case next.Fill:
		return s.fillClone(ctx, v, c)
	case next.Deploy != "":
		_, err := s.Promote(ctx, &pb.ObjectRequest{App: string(c.App), Id: string(next.Deploy), RequestId: string(id)})
		return err
	case next.Command != nil:
		_, err := s.propose(ctx, request{actor: c.Author, reason: c.Why}, "", next.Command)
		return err
	}
	return nil
}

// fillClone gives a clone its variables and its build.
func (s *Server) fillClone(ctx context.Context, v *state.View, c *state.Clone) error {
	release, kept := v.Release(c.Release)
	if !kept {
		return api.NotFound("release", string(c.Release), nil)
	}
	app, _ := v.App(c.App) // its deletion ends the clone
	chosen, err := open[map[string]string](s.secrets.keyring, c.Env, "clone/"+string(c.ID))
	if err == nil {
		_, err = s.fillCopy(ctx, app, release, chosen, string(c.ID))
	}
	return err
}
