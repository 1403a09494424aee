// Package clones fills and deploys the clones of apps, as steps/operations decides.
package clones

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/secrets"
	"slipway/server/steps/operations"
	"slipway/server/term"
)

// Runner is the leader's loop for clones.
type Runner struct {
	Store   term.Store
	Secrets *secrets.Box
	Now     func() time.Time
	Log     *slog.Logger
	Rand    func() uint64
	// As returns a context in which the rack acts for a user, as a deployer of one app.
	As func(ctx context.Context, actor string, app api.AppName) context.Context
	// FillCopy gives a new app a release's build and variables. chosen has those that differ; call is a request ID.
	FillCopy func(
		ctx context.Context, app *api.App, release *api.Release, chosen map[string]string, call string,
	) (api.BuildID, error)
	// Promote deploys a release.
	Promote func(ctx context.Context, r *pb.ObjectRequest) (*api.Deployment, error)
}

// rest is the shortest time between two looks at the state.
const rest = 2 * time.Millisecond

// Run takes each clone through its stages, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	term.Each(ctx, r.Store, term.Work[api.OperationID, api.OperationID]{
		Wanted: func(v *state.View) map[api.OperationID]api.OperationID {
			open := map[api.OperationID]api.OperationID{}
			for c := range v.Clones() {
				if c.Ended.IsZero() {
					open[c.ID] = c.ID
				}
			}
			return open
		},
		Rest: rest, Do: r.advanceClone, Failed: "clone not advanced", Log: r.Log,
	})
	return nil
}

// advanceClone takes the next step of a clone. One refusal may be due to a change in between; a second one ends it.
func (r *Runner) advanceClone(ctx context.Context, id api.OperationID) error {
	step := func() error { return r.stepClone(ctx, id) }
	err := panics.Catch(ctx, step)
	if err != nil && !term.Temporary(err) {
		err = panics.Catch(ctx, step)
	}
	if err == nil || term.Temporary(err) {
		return err
	}
	return term.Unrefused(term.Try(ctx, r.Store, r.Now, state.EndClone{Clone: id, Failure: err.Error()}))
}

// stepClone does what a clone needs now, in the name of its author.
func (r *Runner) stepClone(ctx context.Context, id api.OperationID) error {
	v := r.Store.View()
	c, ok := v.Clone(id)
	if !ok || !c.Ended.IsZero() {
		return nil
	}
	ctx = pb.Received(r.As(ctx, c.Author, c.App), c.Why)
	switch next := operations.NextOfClone(v, c, api.NewIDs(r.Rand())); {
	case next.Fill:
		return r.fillClone(ctx, v, c)
	case next.Deploy != "":
		_, err := r.Promote(ctx, &pb.ObjectRequest{App: string(c.App), Id: string(next.Deploy), RequestId: string(id)})
		if api.Rebuilding(err) != "" {
			return nil
		}
		return err
	case next.Command != nil:
		_, err := term.Propose(ctx, r.Store, state.Entry{At: r.Now(), Actor: c.Author, Reason: c.Why, Command: next.Command})
		return err
	}
	return nil
}

// fillClone gives a clone its variables and its build.
func (r *Runner) fillClone(ctx context.Context, v *state.View, c *state.Clone) error {
	release, kept := v.Release(c.Release)
	if !kept {
		return api.NotFound("release", string(c.Release), nil)
	}
	app, _ := v.App(c.App) // its deletion ends the clone
	chosen, err := r.Secrets.Clone(c)
	if err == nil {
		_, err = r.FillCopy(ctx, app, release, chosen, string(c.ID))
	}
	return err
}
