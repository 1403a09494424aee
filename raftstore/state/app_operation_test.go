package state

import (
	"testing"

	"slipway/api"
)

// Servers of version 0.4 apply the same log, and know no rules for renames.
func TestOlderRacksRefuseNothingNewDuringARename(t *testing.T) {
	w := newWholeAppIn(t, formatOperations)
	w.must(BeginRename{App: "shop", Rename: api.Rename{To: "store", ID: "OA"}},
		CreateBuild{Build: api.Build{ID: "B9", App: "shop"}})
	if a, _ := w.View().App("shop"); a.Operations != nil {
		t.Errorf("the app has %+v", a.Operations)
	}
	if b := w.View().AppBlocker(api.OpRename, "shop"); b == nil || b.ID != "B9" {
		t.Errorf("the leader would wait for %+v", b)
	}
}

func TestARenameCannotTakeAnAppFromABuild(t *testing.T) {
	w := newWholeAppIn(t, FormatV05)
	w.must(BeginRename{App: "shop", Rename: api.Rename{To: "store", ID: "OA"}})
	a, _ := w.View().App("shop")
	take := AdvanceAppOperation{App: "shop", Progress: *a.Operations.Open()}
	take.Progress.Exclusive = true
	w.must(CreateBuild{Build: api.Build{ID: "B8", App: "shop"}}) // after the leader has decided
	w.refuses(take, "build B8 has not ended")
	w.must(EndBuild{Build: "B8", Failure: "no"}, take)
	w.refuses(CreateBuild{Build: api.Build{ID: "B9", App: "shop"}}, "slipway apps operations watch OA")
	w.must(CancelOperation{App: "shop", Operation: "OA"})
	w.refuses(take, "was given up")
}

func TestThePauseOfAMoveSurvivesTheUpgrade(t *testing.T) {
	w := newWholeAppIn(t, formatOperations)
	pause := PauseApp{App: "shop", Pause: api.Pause{Page: api.MovingPage}}
	for i, step := range []struct {
		cmd    Command
		moving bool
	}{{pause, true}, {RaiseFormat{To: FormatV05}, true}, {pause, false}} { // the last is a user's, with the same words
		w.must(step.cmd)
		if a, _ := w.View().App("shop"); w.View().PausedForMove(a) != step.moving {
			t.Errorf("step %d: %+v", i, a.Pauses)
		}
	}
}

// A job that was requested just before a move took its app would run with the old release, and so the old database.
func TestNoJobOpensWhileAMoveHasItsApp(t *testing.T) {
	w := newWholeAppIn(t, FormatV05)
	job := func(id api.JobID) CreateJob {
		return CreateJob{Job: NewJob(id, "shop", api.JobSpec{Tasks: 1, Queue: api.DefaultQueue}, &api.ServiceSpec{Name: "web"})}
	}
	w.must(job("J8"), StopJob{Job: "J8", Result: api.JobCancelled})
	w.must(BeginAWSMove{App: "shop", Operation: "OA", Resource: "db", To: "aws", ByClient: true})
	w.refuses(job("J9"), "db is moving to AWS")
	w.refuses(RetryJob{Job: "J8"}, "db is moving to AWS")
}

func TestNoOneOffBeginsWhileAMoveHasItsApp(t *testing.T) {
	run := func(id api.ProcessID, service api.ServiceName) CreateProcess {
		return CreateProcess{Process: api.Process{
			ID: id, App: "shop", Service: service, Kind: api.KindRun, Release: "R1", Run: &api.RunSpec{},
		}}
	}
	w := newWholeAppIn(t, FormatV05)
	w.must(BeginAWSMove{App: "shop", Operation: "OA", Resource: "db", To: "aws", ByClient: true})
	w.refuses(run("P1", "web"), "db is moving to AWS")
	w.must(run("P2", "resource-db")) // the client that copies the data
	w.must(EndAppOperation{App: "shop", Operation: "OA"}, run("P1", "web"))
}

// deployStop stores a release that stops shop, and returns the command that deploys it.
func (w *wholeApp) deployStop() CreateDeployment {
	a, _ := w.View().App("shop")
	active, _ := w.View().Release(a.Release)
	w.must(CreateRelease{Release: api.Release{ID: "R9", App: "shop", Services: active.Services, Stopped: true}})
	return CreateDeployment{Deployment: api.Deployment{ID: "D9", App: "shop", Release: "R9"}}
}

func TestAStopIsRefusedIfAJobWasFirst(t *testing.T) {
	w := newWholeAppIn(t, FormatV05)
	stop := w.deployStop()
	spec := api.JobSpec{Tasks: 1, Queue: api.DefaultQueue}
	w.must(CreateJob{Job: NewJob("J8", "shop", spec, &api.ServiceSpec{Name: "web"})})
	w.refuses(stop, "job J8 has not ended")
	w.must(StopJob{Job: "J8", Result: api.JobCancelled}, stop)
}

// The active release has no stopped service until the app has stopped, so the leader still finds its timers due.
func TestTimersAreSkippedWhileAnOperationHasTheirApp(t *testing.T) {
	for note, take := range map[string]func(w *wholeApp){
		"db is moving to AWS": func(w *wholeApp) {
			w.must(BeginAWSMove{App: "shop", Operation: "OA", Resource: "db", To: "aws", ByClient: true})
		},
		"app shop is being renamed": func(w *wholeApp) {
			w.must(BeginRename{App: "shop", Rename: api.Rename{To: "store", ID: "OA"}})
			a, _ := w.View().App("shop")
			take := AdvanceAppOperation{App: "shop", Progress: *a.Operations.Open()}
			take.Progress.Exclusive = true
			w.must(take)
		},
		"app shop is being stopped": func(w *wholeApp) { w.must(w.deployStop()) },
	} {
		t.Run(note, func(t *testing.T) {
			w := newWholeAppIn(t, FormatV05)
			old, _ := w.View().Release("R1")
			timers := []api.Timer{{Name: "tidy", Service: "web"}, {Name: "batch", Job: "fill"}}
			w.must(CreateRelease{Release: api.Release{ID: "R2", App: "shop", Services: old.Services, Timers: timers}},
				CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "shop", Release: "R2"}},
				UpdateDeployment{Deployment: api.Deployment{ID: "D2", Status: api.DeploySucceeded}})
			take(w)
			run := api.Process{
				ID: "P1", App: "shop", Service: "web", Kind: api.KindTimer, Release: "R2", Run: &api.RunSpec{Timer: "tidy"},
			}
			for _, cmd := range []RunTimer{{Timer: "tidy", Processes: []api.Process{run}}, {Timer: "batch", Job: "J1"}} {
				cmd.App = "shop"
				cmd.Release = "R2"
				asked := cmd
				asked.Asked = true
				w.refuses(asked, note)
				cmd.Due = w.now
				w.must(cmd)
				if timer, _ := w.View().Timer("shop", cmd.Timer); timer.Note != note || !timer.Last.Equal(cmd.Due) {
					t.Errorf("the timer is %+v", timer)
				}
			}
			_, ran := w.View().Process("P1")
			_, opened := w.View().Job("J1")
			if ran || opened {
				t.Errorf("a process began: %t; a job began: %t", ran, opened)
			}
		})
	}
}
