package moves

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/panics"
	"slipway/server/term"
)

// stallMax is how long a move puts up with a problem that may pass. The app may be down meanwhile.
const stallMax = time.Minute

// drive advances an app's move until it has ended or was given up. A new leader repeats the current stage: steps are
// idempotent, and a copy replaces all data in the new database.
func (r Runner) drive(ctx context.Context, began *api.App) error {
	for healthy := r.Now(); ctx.Err() == nil; {
		v := r.Store.View()
		a, ok := v.App(began.Name)
		if !ok || a.Operations.Open() == nil || !sameMove(began, a) {
			return nil
		}
		op := *a.Operations.Open()
		if op.Failure != "" {
			return r.undo(ctx, v, a, op)
		}
		switch err := panics.Catch(ctx, func() error { return r.advance(ctx, v, a, op) }); {
		case err == nil, ctx.Err() != nil:
			healthy = r.Now()
		case !term.Temporary(err), r.Now().Sub(healthy) > stallMax:
			return r.propose(ctx,
				state.FailAppOperation{App: a.Name, Operation: op.ID, Failure: err.Error(), Reason: api.ReasonOf(err)})
		}
		term.AwaitFor(ctx, r.Store, lookEvery, func(v *state.View) bool {
			now, _ := v.App(a.Name)
			return now != a
		})
	}
	return nil
}

// advance carries out the next action of a move.
func (r Runner) advance(ctx context.Context, v *state.View, a *api.App, op api.AppOperation) error {
	switch {
	case op.Stage == api.AppPreparing && !op.Requested:
		op.Epoch = r.Epoch
	case op.Stage == api.AppStarting && v.Deploys(a):
		return nil // the app may be writing to the new database, so only the deployment decides
	case op.Epoch != r.Epoch && op.Stage != api.AppStarting:
		// The move may have ended after the rack's backup. Another copy would then overwrite newer data.
		return api.Errorf(api.CodeConflict, "the rack was restored during the move; "+
			"check which database has the newest data before you move it again").Because(api.ReasonInterrupted)
	}
	m, err := r.Steps.Take(ctx, a.Name, &op, "")
	if err != nil {
		return err
	}
	do := next(op, m, v.AppBlocker(api.OpAWSMove, a.Name) != nil)
	switch {
	case do.done:
		return r.propose(ctx, state.EndAppOperation{App: a.Name, Operation: op.ID})
	case do.failure != "":
		return errors.New(do.failure)
	case do.stall != "":
		return api.Errorf(api.CodeUnavailable, "%s", do.stall)
	case do.step != "":
		_, err = r.Steps.Take(ctx, a.Name, &op, do.step)
	case do.script != nil:
		err = r.runScript(ctx, m, op.Stage, do)
	}
	if err != nil || do.progress == nil {
		return err
	}
	return r.propose(ctx, state.AdvanceAppOperation{App: a.Name, Progress: *do.progress})
}

// runScript copies or compares the databases, inside the one that the rack runs. It adds the counts to the progress.
func (r Runner) runScript(ctx context.Context, m *managed.Move, stage api.AppStage, do action) error {
	p, ok := r.Store.View().Process(m.Process)
	if !ok {
		return api.Errorf(api.CodeUnavailable, "process %s of %s is gone", m.Process, m.Name)
	}
	var out strings.Builder
	err := helper.While(ctx, r.Store, []*api.Process{p}, func(ctx context.Context) error {
		script := do.script[len(do.script)-1] // after "sh -c"
		return helper.Shell(ctx, helper.Patient{Agents: r.Agents}, p, script, strings.NewReader(m.Login), &out)
	})
	if err != nil {
		return fmt.Errorf("%s the data of %s failed: %w", stage, m.Name, err)
	}
	if stage != api.AppComparing {
		return nil
	}
	tables, err := managed.SameTables(out.String())
	do.progress.Tables = len(tables)
	do.progress.Rows = managed.CountRows(tables)
	return err
}

// undo deploys the app with its old database, and then ends the move. If the app does not start, restart keeps trying.
func (r Runner) undo(ctx context.Context, v *state.View, a *api.App, op api.AppOperation) error {
	end := state.EndAppOperation{App: a.Name, Operation: op.ID}
	switch {
	case !op.Requested:
		err := r.Steps.Undo(ctx, a.Name, "the move was given up")
		if term.Temporary(err) {
			return err
		}
		if err == nil {
			op.Requested = true
			return r.propose(ctx, state.AdvanceAppOperation{App: a.Name, Progress: op})
		}
		end.Failure = state.NotStarted(a.Name, err.Error())
	case v.Deploys(a):
		return nil
	case v.StoppedForMove(a):
		end.Failure = state.NotStarted(a.Name, "its deployment failed, and the rack keeps trying")
	}
	return r.propose(ctx, end)
}

// propose ignores a refusal, which means that the state has changed and the next step must be decided again.
func (r Runner) propose(ctx context.Context, cmd state.Command) error {
	return term.Unrefused(term.Try(ctx, r.Store, r.Now, cmd))
}
