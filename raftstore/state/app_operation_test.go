package state

import (
	"testing"

	"slipway/api"
)

// Servers of version 0.4 apply the same log, and know no rules for renames.
func TestOlderRacksRefuseNothingNewDuringARename(t *testing.T) {
	w := newWholeAppIn(t, FormatOperations)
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
	w.refuses(CreateBuild{Build: api.Build{ID: "B9", App: "shop"}}, "slipway operations watch OA")
	w.must(CancelOperation{App: "shop", Operation: "OA"})
	w.refuses(take, "was given up")
}

func TestThePauseOfAMoveSurvivesTheUpgrade(t *testing.T) {
	w := newWholeAppIn(t, FormatOperations)
	pause := PauseApp{App: "shop", Pause: api.Pause{Page: api.MovingPage}}
	for i, step := range []struct {
		cmd    Command
		moving bool
	}{{pause, true}, {RaiseFormat{To: FormatV05}, true}, {pause, false}} { // the last is a user's, with the same words
		w.must(step.cmd)
		if a, _ := w.View().App("shop"); PausedForMove(w.View().Format(), a) != step.moving {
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
