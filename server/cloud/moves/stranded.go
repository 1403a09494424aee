package moves

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
)

// stranded returns the apps that are still stopped or paused for a move that has ended. That happens if an app did not
// start again when its move was undone, or if it was deleted during the move and then restored.
func stranded(v *state.View) map[api.AppName]api.AppName {
	apps := map[api.AppName]api.AppName{}
	for a := range v.Apps() {
		if isStranded(v, a) {
			apps[a.Name] = a.Name
		}
	}
	return apps
}

func isStranded(v *state.View, a *api.App) bool {
	return !a.Deleting && a.Operations.Open() == nil && (v.PausedForMove(a) || v.StoppedForMove(a))
}

// restart deploys a stranded app with its old database, and ends the pause when it runs.
func (r Runner) restart(ctx context.Context, app api.AppName) error {
	v := r.Store.View()
	switch a, ok := v.App(app); {
	case !ok || !isStranded(v, a) || v.Deploys(a):
		return nil
	case v.StoppedForMove(a):
		return r.Steps.Undo(ctx, app, "the move was given up")
	}
	return r.propose(ctx, state.ResumeApp{App: app})
}
