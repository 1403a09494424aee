// Package renames takes each rename of an app to its end. It waits for the app's other operations, stops the app,
// renames it and starts it again.
//
// The app keeps running until nothing else is in the way. If a later step fails, the app starts again under its old
// name. A rename that began before version 0.5 has no api.AppOperation, only the api.Rename.
package renames

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/term"
)

// Apps does the parts of a rename that need releases, images and secrets. A repeated call ID has no further effect.
type Apps interface {
	Stop(ctx context.Context, v *state.View, a *api.App, call string) error
	Start(ctx context.Context, v *state.View, a *api.App, call string) error
	// Deployment returns the deployment that Stop or Start has created for a call.
	Deployment(ctx context.Context, v *state.View, call string) (*api.Deployment, bool)
	// Prepare gives the new name the app's images, and seals the app's secrets for that name.
	Prepare(ctx context.Context, v *state.View, a *api.App) (state.RenameApp, error)
}

// Runner is the leader's loop.
type Runner struct {
	Store term.Store
	Apps  Apps
	// As returns a context in which the rack acts for a user, as a deployer of one app.
	As  func(ctx context.Context, actor string, app api.AppName) context.Context
	Now func() time.Time
	Log *slog.Logger
}

// Run advances all renames until ctx ends. Only the leader runs it.
func (r Runner) Run(ctx context.Context) error {
	term.Each(ctx, r.Store, term.Work[api.AppName, api.AppName]{
		Wanted: renaming, Rest: term.AppsRest, Do: r.advance, Failed: "rename not advanced", Log: r.Log,
	})
	return nil
}

func renaming(v *state.View) map[api.AppName]api.AppName {
	open := map[api.AppName]api.AppName{}
	for a := range v.Apps() {
		if !a.Deleting && (a.Rename != nil || recordOf(a) != nil) {
			open[a.Name] = a.Name
		}
	}
	return open
}

// recordOf returns the record of an app's rename in progress; nil for none.
func recordOf(a *api.App) *api.AppOperation {
	if op := a.Operations.Open(); op != nil && op.Kind == api.OpRename {
		return op
	}
	return nil
}

// advance takes the next step of a rename, and gives the rename up if that step is refused.
func (r Runner) advance(ctx context.Context, app api.AppName) error {
	v := r.Store.View()
	a, ok := v.App(app)
	switch {
	case !ok:
		return nil
	case a.Rename == nil:
		return r.undo(ctx, v, a)
	}
	as := r.As(context.WithoutCancel(ctx), a.Rename.Author, app) // a step ends, even if it makes the work unwanted
	refused := panics.Catch(ctx, func() error { return r.step(ctx, as, v, a) })
	if refused == nil || term.Temporary(refused) {
		return refused
	}
	if op := recordOf(a); op != nil {
		return r.propose(as, state.FailAppOperation{App: app, Operation: op.ID, Failure: refused.Error()})
	}
	if err := r.propose(as, state.EndRename{App: app, Failure: refused.Error()}); err != nil {
		return err
	}
	v = r.Store.View()
	if now, ok := v.App(app); ok && stopped(v, now) && a.Rename.Start && a.Rename.To != app {
		return r.Apps.Start(as, v, now, a.Rename.ID+"-back")
	}
	return nil
}

// step reserves an app, stops it, renames it, or starts it. as is ctx in the name of the rename's author.
func (r Runner) step(ctx, as context.Context, v *state.View, a *api.App) error {
	if a.Rename.To == a.Name {
		return r.Apps.Start(as, v, a, a.Rename.ID+"-start")
	}
	call := a.Rename.ID + "-stop"
	stop, begun := r.Apps.Deployment(as, v, call)
	active, deployed := v.Release(a.Release)
	runs := deployed && !active.Stopped
	switch op := recordOf(a); {
	case op != nil && !op.Exclusive, op == nil && runs && !begun:
		return r.reserve(ctx, as, v, a, call)
	case runs && !begun:
		return r.Apps.Stop(as, v, a, call)
	case runs && stop.Status.Ended():
		return fmt.Errorf("the app has not stopped: %s", stop.Cause)
	case !v.Idle(a):
		return nil
	}
	cmd, err := r.Apps.Prepare(ctx, v, a)
	if err != nil {
		return err
	}
	_, err = term.Propose(as, r.Store, state.Entry{At: r.Now(), Actor: a.Rename.Author, Command: cmd})
	return err
}

// reserve copies the images while the app still runs, and takes the app once nothing else is in progress.
func (r Runner) reserve(ctx, as context.Context, v *state.View, a *api.App, stopCall string) error {
	if v.AppBlocker(api.OpRename, a.Name) != nil {
		return nil
	}
	if err := v.NoRename(a); err != nil { // the app may have changed during the wait
		return err
	}
	if _, err := r.Apps.Prepare(ctx, v, a); err != nil {
		return err
	}
	op := recordOf(a)
	if op == nil {
		return r.Apps.Stop(as, v, a, stopCall)
	}
	next := *op
	next.Stage = api.AppStopping
	next.Exclusive = true
	return r.propose(ctx, state.AdvanceAppOperation{App: a.Name, Progress: next})
}

// undo starts an app again whose rename was given up. The end of that deployment ends the operation.
func (r Runner) undo(ctx context.Context, v *state.View, a *api.App) error {
	op := recordOf(a)
	if op == nil {
		return nil
	}
	end := state.EndAppOperation{App: a.Name, Operation: op.ID}
	as, call := r.As(ctx, op.Author, a.Name), string(op.ID)+"-back"
	_, begun := r.Apps.Deployment(as, v, call)
	switch {
	case op.Failure != "" && !op.Stopped.IsZero() && stopped(v, a) && !begun:
		err := r.Apps.Start(as, v, a, call)
		if err == nil || term.Temporary(err) {
			return err
		}
		end.Failure = state.NotStarted(a.Name, err.Error())
	case v.Deploys(a):
		return nil
	}
	return r.propose(ctx, end)
}

func stopped(v *state.View, a *api.App) bool {
	r, ok := v.Release(v.TargetRelease(a))
	return ok && r.Stopped
}

// propose ignores a refusal, which means that the state has changed and the next step must be decided again.
func (r Runner) propose(ctx context.Context, cmd state.Command) error {
	return term.Unrefused(term.Try(ctx, r.Store, r.Now, cmd))
}
