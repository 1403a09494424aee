package git

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// quiet is a state in memory that tells of no changes: only the runner makes any.
type quiet struct {
	mu sync.Mutex
	s  *state.State
}

func (q *quiet) Propose(_ context.Context, e state.Entry) (state.Result, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.s.Apply(q.s.View().Index()+1, e), nil
}

func (q *quiet) View() *state.View {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.s.View()
}

func (q *quiet) Follow(context.Context, func(state.Changes) state.Changes) (*state.View, <-chan raftstore.Update) {
	return q.View(), nil
}

func (*quiet) GitHost(*state.GitHost) (state.GitSecrets, error) {
	return state.GitSecrets{Credential: "token"}, nil
}

// TestBench measures what it costs to follow 1,000 repositories at GitHub in which nothing happens.
func TestBench(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_REPOSITORIES")
	var calls atomic.Int64
	commit := strings.Repeat("a", 40)
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1); strings.Contains(r.URL.Path, "/repositories/") {
			fmt.Fprintf(w, `{"id": %s, "full_name": "acme/r%[1]s"}`, path.Base(r.URL.Path))
		} else {
			fmt.Fprintf(w, `{"name": "main", "commit": {"sha": %q}}`, commit)
		}
	}))
	defer host.Close()
	store := &quiet{s: state.New()}
	apply := func(cmds ...state.Command) {
		for _, cmd := range cmds {
			if res, _ := store.Propose(t.Context(), state.Entry{At: time.Now(), Command: cmd}); res.Err != nil {
				t.Fatal(res.Err)
			}
		}
	}
	apply(state.PutGitHost{Host: state.GitHost{GitHost: api.GitHost{Name: "h", Kind: api.GitHub, URL: host.URL},
		Sealed: []byte("x")}})
	for id := range int64(1000) {
		app := api.AppName(fmt.Sprint("r", id+1))
		apply(state.CreateApp{App: api.App{Name: app}}, state.ConnectGit{App: app, RepositoryID: id + 1,
			Settings: api.GitSettings{Host: "h", Repository: "acme/" + string(app), Branch: "main"}},
			state.StartGitRun{Run: api.GitRun{App: app, Branch: "main", Commit: commit, Status: api.RunLive, Told: api.RunLive}})
	}
	used := func() time.Duration {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for other arguments
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	const length = 30 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()
	before := used()
	r := New(Config{Store: store, Secrets: store, Dir: t.TempDir(), Rand: rand.Uint64, Log: slog.New(slog.DiscardHandler)})
	if err := r.Run(ctx); err != nil || calls.Load() == 0 {
		t.Fatalf("%d calls: %v", calls.Load(), err)
	}
	report.Add("1,000 repositories, processor", 100*float64(used()-before)/float64(length), "%", "the goal", 1,
		"of a core; with the stand-in for the host, without TLS and Raft")
	report.Add("1,000 repositories, calls", float64(calls.Load())*float64(time.Hour/length), "1/h", "GitHub's limit", 5000, "")
}
