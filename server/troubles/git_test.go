package troubles

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestARunThatWaitsIsATroubleUnlessItsAppIsFetching(t *testing.T) {
	r := statetest.New(t)
	r.Must(state.CreateApp{App: api.App{Name: "shop"}}, state.ConnectGit{App: "shop", Remote: &api.GitRemote{}})
	for _, message := range []string{"", "waits for the fetch of run 1"} {
		r.Must(state.StartGitRun{Run: api.GitRun{App: "shop", Status: api.RunQueued, Message: message}})
	}
	find := func() []api.Trouble {
		s := &search{Input: Input{Now: r.Now.Add(10 * time.Minute)}, v: r.View()}
		a, _ := s.v.App("shop")
		s.git(a)
		return s.found
	}
	if found := find(); len(found) > 0 {
		t.Errorf("a slow download is a trouble: %+v", found)
	}
	r.Must(state.MoveGitRun{App: "shop", Number: 1, Status: api.RunSuperseded},
		state.MoveGitRun{App: "shop", Number: 2, Status: api.RunQueued, Message: "waits for its turn"})
	if found := find(); len(found) != 1 || !strings.Contains(found[0].Summary, "cannot be fetched yet") {
		t.Errorf("a long wait for a turn gives %+v", found)
	}
}
