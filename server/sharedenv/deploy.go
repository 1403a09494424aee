// Package sharedenv deploys apps again when a shared variable changes, and follows the values in secret stores.
package sharedenv

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/secrets"
	"slipway/server/term"
)

// Runner is the leader's loop for shared values.
type Runner struct {
	Store   term.Store
	Secrets *secrets.Box
	Now     func() time.Time
	Log     *slog.Logger
	// As returns a context in which the rack acts for a user, as a deployer of one app.
	As func(ctx context.Context, actor string, app api.AppName) context.Context
	// ReadStore reads a value in a secret store. It may be nil.
	ReadStore func(context.Context, api.StoreReference) (string, error)
	// Deploy deploys an app's active release again, with newer values.
	Deploy func(ctx context.Context, v *state.View, a *api.App, newer []*state.Shared) error
}

// Run brings new shared values to their apps, and follows those in secret stores, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	defer term.Beside(ctx, r.followStores)()
	term.Each(ctx, r.Store, term.Work[api.AppName, api.AppName]{
		Wanted: func(v *state.View) map[api.AppName]api.AppName {
			if a := v.SharedTurn().Next; a != nil {
				return map[api.AppName]api.AppName{a.Name: a.Name}
			}
			return nil
		},
		Rest: term.AppsRest, Do: r.bringShared, Failed: "shared values not deployed", Log: r.Log,
	})
	return nil
}

// bringShared deploys an app with the present shared values, or records why that is refused.
func (r *Runner) bringShared(ctx context.Context, app api.AppName) error {
	v := r.Store.View()
	a := v.SharedTurn().Next
	if a == nil || a.Name != app {
		return nil
	}
	newer := v.AwaitedShared(a)
	ctx = r.As(context.WithoutCancel(ctx), newer[0].Author, app) // its own deployment ends its turn
	refused := panics.Catch(ctx, func() error { return r.Deploy(ctx, v, a, newer) })
	if refused == nil || term.Temporary(refused) || r.Store.View().SharedTurn().Next == nil {
		return refused
	}
	note := state.NoteShared{SharedKey: newer[0].SharedKey, Version: newer[0].Version, Unread: newer[0].Unread,
		RefusedBy: app, Refusal: term.Clipped(refused.Error())}
	return term.Unrefused(term.Try(ctx, r.Store, r.Now, note))
}
