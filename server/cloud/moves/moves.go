// Package moves takes each move of a database to or from AWS to its end, or undoes it.
//
// next.go decides, and drive.go acts. stranded.go restarts an app that a move has left stopped.
package moves

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/term"
)

// Steps does the parts of a move that need releases and secrets.
type Steps interface {
	// Take describes the move, and then takes a step unless it was taken already. The step "" does nothing.
	Take(ctx context.Context, app api.AppName, op *api.AppOperation, step managed.MoveStep) (*managed.Move, error)
	// Undo deploys an app as it was before a move changed it.
	Undo(ctx context.Context, app api.AppName, why string) error
}

// Runner is the leader's loop.
type Runner struct {
	Store  term.Store
	Agents helper.Agents
	Steps  Steps
	// Epoch changes when the rack is restored or recovered.
	Epoch string
	Now   func() time.Time
	Log   *slog.Logger
}

// lookEvery is how often a move that waits is looked at.
const lookEvery = time.Second

// Run advances all moves until ctx ends. Only the leader runs it.
func (r Runner) Run(ctx context.Context) error {
	defer term.Beside(ctx, func(ctx context.Context) {
		term.Each(ctx, r.Store, term.Work[api.AppName, api.AppName]{
			Wanted: stranded, Rest: lookEvery, Do: r.restart, Failed: "app not restarted after a move", Log: r.Log,
		})
	})()
	term.Each(ctx, r.Store, term.Work[api.AppName, *api.App]{
		Wanted: moving, Same: sameMove, Rest: term.AppsRest, Do: r.drive, Failed: "move not advanced", Log: r.Log,
	})
	return nil
}

// moving returns the apps with a move in progress.
func moving(v *state.View) map[api.AppName]*api.App {
	open := map[api.AppName]*api.App{}
	for a := range v.Apps() {
		if op := a.Operations.Open(); op != nil && op.Kind == api.OpAWSMove {
			open[a.Name] = a
		}
	}
	return open
}

// sameMove is false once a move is cancelled, which interrupts its copy.
func sameMove(began, now *api.App) bool {
	a, b := began.Operations.Open(), now.Operations.Open()
	return a.ID == b.ID && (a.Failure == "") == (b.Failure == "")
}
