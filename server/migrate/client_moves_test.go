package migrate

import (
	"testing"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// deployForMove starts a deployment of shop with its database in a place, and returns the command that completes it.
func deployForMove(r *statetest.Rack, id api.ReleaseID, atAWS, stopped bool) state.Command {
	release := api.Release{ID: id, App: "shop", Services: []api.ServiceSpec{{Name: "web", Scale: api.Scale{Stopped: stopped}}}}
	if atAWS {
		release.Managed = map[api.ResourceName]map[string]string{"db": {"type": "rds-postgres"}}
	}
	d := api.Deployment{ID: api.DeploymentID("D" + id), App: "shop", Release: id}
	r.Must(state.CreateRelease{Release: release}, state.CreateDeployment{Deployment: d, AtOnce: true, ForMove: true})
	return state.UpdateDeployment{
		Deployment: api.Deployment{ID: d.ID, Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}},
	}
}

// clientStages are the points at which a client could go away, in order. It copies the data while the app is stopped.
var clientStages = []string{"begun", "paused", "stopping", "stopped", "switching", "switched"}

// leftAt returns a rack with a move whose client went away at one of clientStages.
func leftAt(t *testing.T, stage int, to string) *statetest.Rack {
	r, toAWS := statetest.NewWith(t, statetest.Options{PreviousFormat: true}), to == managed.ToAWS
	r.Must(state.CreateApp{App: api.App{Name: "shop"}})
	r.Must(deployForMove(r, "R1", !toAWS, false))
	pause := api.Pause{Wait: api.PauseWaitDefault, Page: api.MovingPage, Reason: api.ReasonMoving}
	var complete state.Command
	for _, step := range []func(){
		func() {
			r.Must(state.BeginAWSMove{App: "shop", Operation: "O1", Resource: "db", To: to, ByClient: true})
		},
		func() { r.Must(state.PauseApp{App: "shop", Pause: pause}) },
		func() { complete = deployForMove(r, "R2", !toAWS, true) },
		func() { r.Must(complete) },
		func() { complete = deployForMove(r, "R3", toAWS, false) },
		func() { r.Must(complete) },
	}[:stage+1] {
		step()
	}
	return r
}

func TestTheRackTakesOverTheMoveOfAClient(t *testing.T) {
	for _, to := range []string{managed.ToAWS, managed.ToRack} {
		for i, stage := range clientStages {
			t.Run(to+" "+stage, func(t *testing.T) {
				r := leftAt(t, i, to)
				r.Must(takeOverMoves(configOf(r), r.View())...)
				a, _ := r.View().App("shop")
				op, paused := a.Operations.All()[0], len(a.Pauses.All()) > 0
				if stage == "switching" || stage == "switched" {
					if !op.Ended.IsZero() || op.ByClient || op.Stage != api.AppStarting || !op.Requested || !paused {
						t.Errorf("the rack does not follow the switch: %+v, paused: %t", op, paused)
					}
				} else if op.Ended.IsZero() || op.Failure == "" || paused != r.View().StoppedForMove(a) {
					t.Errorf("the move was not given up: %+v, paused: %t", op, paused)
				}
				if again := takeOverMoves(configOf(r), r.View()); len(again) > 0 {
					t.Errorf("a second run would propose %+v", again)
				}
			})
		}
	}
}
