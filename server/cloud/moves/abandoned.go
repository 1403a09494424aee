package moves

import (
	"context"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/term"
)

// silenceMax is how long the client that drives a move may be silent while the app is stopped.
const silenceMax = time.Minute

// watchAbandoned looks after the apps that are stopped or paused for a move which the rack does not drive.
func (r Runner) watchAbandoned(ctx context.Context) {
	leading := r.Now()
	var quiet *state.View // the last view, if it had no such app
	for range term.Ticks(ctx, lookEvery) {
		v := r.Store.View()
		if v == quiet {
			continue
		}
		quiet = v
		for a := range v.Apps() {
			if !undriven(v, a) {
				continue
			}
			quiet = nil
			err := panics.Catch(ctx, func() error { return r.release(ctx, v, a, leading) })
			if err != nil && ctx.Err() == nil {
				r.Log.Warn("app not continued yet after the move of a database", "app", a.Name, "err", err)
			}
		}
	}
}

func undriven(v *state.View, a *api.App) bool {
	if op := a.Operations.Open(); op != nil {
		return op.ByClient
	}
	return !a.Deleting && (state.PausedForMove(v.Format(), a) || v.StoppedForMove(a))
}

// release ends the pause of an app that runs again, and starts an app whose client is gone. A new leader gives every
// client time to come back.
func (r Runner) release(ctx context.Context, v *state.View, a *api.App, leading time.Time) error {
	last, here := r.Steps.ClientSeen(a.Name)
	if last.Before(leading) {
		last = leading
	}
	op := a.Operations.Open()
	switch {
	case here || v.Deploys(a):
		return nil
	case !v.StoppedForMove(a) && op == nil:
		return r.propose(ctx, state.ResumeApp{App: a.Name})
	case !v.StoppedForMove(a):
		end := state.EndAppOperation{App: a.Name, Operation: op.ID}
		if !arrived(v, a, op) {
			end.Failure = "its client gave up; the app keeps the old database"
		}
		return r.propose(ctx, end)
	case r.Now().Sub(last) < silenceMax && !moveEnded(a):
		return nil
	}
	const why = "its client did not come back"
	if op != nil {
		if err := r.propose(ctx, state.EndAppOperation{App: a.Name, Operation: op.ID, Failure: why}); err != nil {
			return err
		}
	}
	return r.Steps.Undo(ctx, a.Name, why)
}

// moveEnded reports whether an app's last move is on record as ended, so that no client can come back to it.
func moveEnded(a *api.App) bool {
	all := a.Operations.All()
	return len(all) > 0 && all[0].Kind == api.OpAWSMove && !all[0].Ended.IsZero()
}

// arrived reports whether an app's active release uses the database at the destination of a move.
func arrived(v *state.View, a *api.App, op *api.AppOperation) bool {
	r, ok := v.Release(a.Release)
	return ok && (r.Managed[op.Resource] != nil) == (api.Place(op.To) == api.PlaceAWS)
}
