package moves

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state/statetest"
)

func TestDataIsCopiedOnlyWhileNothingCanWrite(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*managed.Move)
		copies bool
	}{
		"all is quiet":               {func(*managed.Move) {}, true},
		"the app runs":               {func(m *managed.Move) { m.Stopped = false }, false},
		"a deployment runs":          {func(m *managed.Move) { m.Deploys = true }, false},
		"a one-off runs":             {func(m *managed.Move) { m.Writers = []api.ProcessID{"p2"} }, false},
		"the database is down":       {func(m *managed.Move) { m.Process = "" }, false},
		"the new database is in use": {func(m *managed.Move) { m.Done = true }, false},
	} {
		for _, stage := range []api.AppStage{api.AppCopying, api.AppComparing} {
			m := managed.Move{Stopped: true, Process: "p1", Copy: []string{"copy"}, Count: []string{"count"}}
			c.change(&m)
			if do := next(api.AppOperation{Stage: stage}, &m, false); (do.script != nil) != c.copies {
				t.Errorf("%s, while %s: %+v", name, stage, do)
			}
		}
	}
}

func TestAMoveFailsIfTheAppDoesNotStart(t *testing.T) {
	op := api.AppOperation{Stage: api.AppStarting, Requested: true}
	if do := next(op, &managed.Move{Stopped: true, Failure: "web crashed"}, false); do.done || do.failure == "" {
		t.Errorf("%+v", do)
	}
}

// The runner has no Steps, so this test would panic if the move went on.
func TestARestoredRackDoesNotCopyAgain(t *testing.T) {
	c := Runner{Epoch: "2-b", Now: time.Now}
	for _, stage := range []api.AppStage{api.AppPreparing, api.AppStopping, api.AppCopying, api.AppComparing} {
		op := api.AppOperation{Epoch: "1-a", Stage: stage, Requested: true}
		err := c.advance(t.Context(), statetest.New(t).View(), &api.App{Name: "shop"}, op)
		if api.ReasonOf(err) != api.ReasonInterrupted {
			t.Errorf("%s: %v", stage, err)
		}
	}
}
