package git

import (
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// byURL plays the leader for the app shop, which has no git host. Each fetch runs until the test ends it.
type byURL struct {
	*statetest.Rack
	t    *testing.T
	in   Input
	plan Plan
}

// newByURL returns a rack with an app that follows a repository by its URL.
func newByURL(t *testing.T) *byURL {
	r := &byURL{Rack: statetest.New(t), t: t, in: Input{IDs: api.NewIDs(1), Fetches: map[int]Fetch{}}}
	r.Must(state.CreateApp{App: api.App{Name: "shop"}}, state.ConnectGit{App: "shop", RepositoryID: 1,
		Settings: api.GitSettings{Repository: "https://example.com/shop", Branch: "main"}, Remote: &api.GitRemote{}})
	return r
}

func (r *byURL) settle() {
	for r.plan = Step(r.View(), "shop", r.in); len(r.plan.Commands) > 0; r.plan = Step(r.View(), "shop", r.in) {
		r.Must(r.plan.Commands...)
	}
	wanted := map[int]Fetch{}
	for _, task := range r.plan.Tasks {
		wanted[task.Number] = Fetch{Running: true, Read: r.in.Fetches[task.Number].Read}
	}
	r.in.Fetches = wanted
}

func (r *byURL) polls(commit string) {
	r.in.Seen = &Seen{Index: r.View().Index(), Name: "https://example.com/shop",
		Heads: map[string]Head{"branch main": {Commit: commit}}}
	r.settle()
}

// reads ends the download of a run. Commits whose names begin with "skip" ask for that.
func (r *byURL) reads(run int, commits ...string) {
	r.t.Helper()
	if !r.in.Fetches[run].Running {
		r.t.Fatalf("run %d does not fetch: %+v", run, r.plan)
	}
	var history []Head
	for _, commit := range commits {
		history = append(history, Head{Commit: commit, Title: commit, Author: "ann", Skip: strings.HasPrefix(commit, "skip")})
	}
	r.in.Fetches[run] = Fetch{Running: true, Read: history}
	r.settle()
}

func (r *byURL) ends(run int) {
	r.Must(state.MoveGitRun{App: "shop", Number: run, Status: api.RunLive})
	r.settle()
}

func (r *byURL) has(cleared int, want ...string) {
	r.t.Helper()
	var got []string
	for _, run := range slices.Backward(r.View().GitRuns("shop")) {
		got = append(got, run.Commit+" "+string(run.Status))
	}
	if !slices.Equal(got, want) || r.plan.Cleared != cleared {
		r.t.Errorf("the runs are %q and run %d may build, want %q and %d", got, r.plan.Cleared, want, cleared)
	}
}

func TestASkippedCommitStopsNoOlderRun(t *testing.T) {
	r := newByURL(t)
	r.Must(state.PauseGit{App: "shop", Paused: true})
	r.Must(state.StartGitRun{Run: api.GitRun{App: "shop", Target: "shop", Branch: "main", Commit: "good",
		Author: Actor(directHost, ""), Status: api.RunWaiting}})
	r.polls("skip")
	r.Must(state.PauseGit{App: "shop"})
	r.settle()
	r.has(0, "good queued", "skip queued")
	r.reads(2, "skip", "good")
	r.reads(1, "good")
	r.has(1, "good queued", "skip skipped")
}

func TestANewerCommitSupersedesOnceItIsRead(t *testing.T) {
	r := newByURL(t)
	r.polls("first")
	r.polls("second")
	r.polls("third")
	r.reads(1, "first")
	r.has(1, "first queued", "second queued", "third queued")
	r.reads(3, "third")
	r.has(3, "first superseded", "second superseded", "third queued")
}

func TestTheCommitBeforeASkippedOneGetsOneRun(t *testing.T) {
	r := newByURL(t)
	r.polls("first")
	r.reads(1, "first")
	r.ends(1)
	r.polls("skip2")
	r.reads(2, "skip2", "skip1", "unseen", "first")
	r.has(3, "first live", "skip2 skipped", "unseen queued")
	r.ends(3)
	r.polls("skip2")
	r.polls("skip2")
	r.has(0, "first live", "skip2 skipped", "unseen live")
}

func TestTheCommitBeforeASkippedOneDoesNotOvertakeANewerOne(t *testing.T) {
	r := newByURL(t)
	r.polls("skip")
	r.polls("newer")
	r.reads(1, "skip", "older")
	r.reads(2, "newer")
	r.has(2, "skip skipped", "newer queued")
}
