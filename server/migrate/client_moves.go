package migrate

import (
	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
)

// takeOverMoves handles the moves to or from AWS that a CLI before version 0.5 was driving step by step. Their records
// do not say how far the copy has come, but the CLI only switched to the new database after it had compared the data.
//
// If that switch has begun, the app may already write to the new database, so the rack follows the deployment to its
// end like one of its own. Any other move ends here, and package moves starts the app again with its old database. It
// does the same for an app that a CLI has stopped or paused before moves had records.
func takeOverMoves(_ Config, v *state.View) (commands []state.Command) {
	for a := range v.Apps() {
		op := a.Operations.Open()
		switch {
		case op == nil || !op.ByClient:
		case isSwitching(v, a, op):
			own := *op
			own.ByClient, own.Stage, own.Requested = false, api.AppStarting, true
			commands = append(commands, state.AdvanceAppOperation{App: a.Name, Progress: own})
		default:
			commands = append(commands, state.EndAppOperation{App: a.Name, Operation: op.ID,
				Failure: "it was begun by a CLI that is too old for the rack; the app keeps the old database"})
		}
	}
	return commands
}

// isSwitching reports whether an app is being built or deployed with the new database, or already runs with it.
func isSwitching(v *state.View, a *api.App, op *api.AppOperation) bool {
	target, ok := v.Release(v.TargetRelease(a))
	return v.MovingBuild(a.Name) != nil || ok && (target.Managed[op.Resource] != nil) == (op.To == managed.ToAWS)
}
