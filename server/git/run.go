// Package git is the leader's loop around server/steps/git. It asks git hosts about repositories, proposes what the
// step decides, and does its tasks. It keeps nothing that the next leader needs: that one asks again.
package git

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/git/githosts"
	"slipway/server/panics"
	"slipway/server/steps/git"
	"slipway/server/term"
	"slipway/source/uploads"
)

// Store is the replicated state.
type Store interface {
	term.Proposer
	Follow(ctx context.Context, keep func(state.Changes) state.Changes) (*state.View, <-chan raftstore.Update)
}

// Secrets opens the secrets in the state.
type Secrets interface {
	GitHost(h *state.GitHost) (state.GitSecrets, error)
	DeployKey(g *state.GitConnection) (string, error)
}

// Config configures a Runner.
type Config struct {
	Store   Store
	Secrets Secrets
	Rack    Rack
	// As returns a context in which calls of Rack are those of a deployer of one app.
	As func(ctx context.Context, actor string, app api.AppName) context.Context
	// Read reads the files of a commit as `slipway deploy` does. Dir is where they are kept meanwhile.
	Read uploads.Reader
	Dir  string
	// Console returns the URL of the console, with a slash at its end.
	Console func(v *state.View) string
	Dial    githosts.Dial
	// Fetch replaces githosts.Repository.Fetch, which runs git; nil does not.
	Fetch func(githosts.Repository, context.Context, githosts.Fetch) (githosts.Fetched, error)
	Rand  func() uint64
	Log   *slog.Logger
}

// Runner makes apps follow their repositories.
type Runner struct {
	Config
	mu    sync.Mutex
	hints map[repoKey]bool
	wake  chan struct{}
}

// New returns a Runner.
func New(cfg Config) *Runner {
	if cfg.Fetch == nil {
		cfg.Fetch = githosts.Repository.Fetch
	}
	return &Runner{Config: cfg, hints: map[repoKey]bool{}, wake: make(chan struct{}, 1)}
}

// Hint makes the leader look at a repository soon.
func (r *Runner) Hint(host string, repository int64) {
	r.mu.Lock()
	r.hints[repoKey{host, repository}] = true
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// loop is one period as the leader. Only the goroutine of Run uses its maps.
type loop struct {
	*Runner
	hosts map[string]*host
	// teams paces the polls of each team's repositories without a git host.
	teams map[api.TeamName]*host
	repos map[repoKey]*repo
	apps  map[api.AppName]*app
	// dirty are the apps that need a step. One that is busy stays there.
	dirty map[api.AppName]bool
	// done gets what goroutines want to record at their end.
	done chan func()
	// fetches has the turns of the build tasks that run or wait, the oldest first.
	fetches []*turn
	workers sync.WaitGroup
}

// app is what the leader remembers of a connection.
type app struct {
	repo  *repo
	lane  lane
	tasks map[git.Task]*attempt
}

// attempt is a task that runs, or waits to be tried again.
type attempt struct {
	cancel   func() // nil while it does not run
	failures int
	again    time.Time
	problem  string
	// failed is when it has last failed.
	failed time.Time
	// The other fields are for build tasks. turn is nil unless the task runs or waits for its turn. waits and read are
	// as in git.Fetch. clear lets the task go on after it has read its commit.
	turn  *turn
	waits string
	read  []git.Head
	clear func()
}

var again = term.Backoff{Min: time.Second, Max: 5 * time.Minute}

// Run runs the loop until ctx ends. Only the leader may call it.
func (r *Runner) Run(ctx context.Context) error {
	t := &loop{Runner: r, hosts: map[string]*host{}, repos: map[repoKey]*repo{}, apps: map[api.AppName]*app{},
		dirty: map[api.AppName]bool{}, done: make(chan func()), teams: map[api.TeamName]*host{}}
	defer t.close()
	ctx, cancel := context.WithCancel(ctx) // after a panic, close must not wait for the workers
	defer cancel()
	t.clearDir()
	v, updates := r.Store.Follow(ctx, func(c state.Changes) state.Changes {
		return state.Changes{All: c.All, Apps: c.Apps, Builds: c.Builds}
	})
	t.mark(v, state.Everything())
	for timer := time.NewTimer(0); ; {
		select {
		case <-ctx.Done():
			return nil
		case u, ok := <-updates:
			if !ok {
				return nil
			}
			t.mark(u.View, u.Changes)
			if len(t.dirty) == 0 {
				continue
			}
		case record := <-t.done:
			record()
		case <-r.wake:
		case <-timer.C:
		}
		for name := range t.dirty {
			t.step(ctx, name)
		}
		next := t.look(ctx)
		if len(t.dirty) > 0 {
			next = min(next, time.Second)
		}
		timer.Reset(next)
	}
}

func (t *loop) close() {
	t.workers.Wait()
	for _, h := range t.hosts {
		h.close()
	}
}

// mark notes which connections some changes concern.
func (t *loop) mark(v *state.View, c state.Changes) {
	if c.All {
		for g := range v.GitConnections() {
			t.dirty[g.App] = true
		}
	}
	for name := range c.Apps {
		if a, ok := v.App(name); ok && a.Preview != nil {
			name = a.Preview.App
		}
		if _, ok := v.GitConnection(name); ok || t.apps[name] != nil {
			t.dirty[name] = true
		}
	}
}

// step proposes the commands for a connection until there are none, and then makes its tasks match the plan.
func (t *loop) step(ctx context.Context, name api.AppName) {
	for {
		v := t.Store.View()
		a := t.track(v, name)
		if a == nil {
			delete(t.dirty, name)
			return
		}
		in := git.Input{Now: time.Now(), IDs: api.NewIDs(t.Rand()), Seen: a.repo.seen, Untold: a.untold(),
			Fetches: a.fetches()}
		plan := git.Step(v, name, in)
		for _, cmd := range plan.Commands {
			if err := term.Try(ctx, t.Store, time.Now, cmd); err != nil { // it stays dirty
				t.Log.Debug("git: command not applied", "app", name, "command", cmd.Type(), "err", err)
				return
			}
		}
		if len(plan.Commands) > 0 {
			continue
		}
		t.runTasks(ctx, name, a, plan.Tasks)
		if at := a.tasks[git.Task{Kind: git.Build, Number: plan.Cleared}]; at != nil && at.clear != nil {
			at.clear()
		}
		if !plan.Busy {
			delete(t.dirty, name)
		}
		return
	}
}

// untold returns why the host cannot be told something; "" if it can.
func (a *app) untold() (problem string) {
	for task, at := range a.tasks {
		if task.Kind == git.Status || task.Kind == git.Comment {
			problem = max(problem, at.problem) // the same one each time
		}
	}
	return problem
}

// fetches returns the state of the build tasks, for the step.
func (a *app) fetches() map[int]git.Fetch {
	all := map[int]git.Fetch{}
	for task, at := range a.tasks {
		if task.Kind == git.Build {
			all[task.Number] = git.Fetch{Running: at.cancel != nil, Waits: at.waits, Problem: at.problem, Read: at.read}
		}
	}
	return all
}

// runTasks stops the tasks that are not wanted, and starts the others. Each runs once at a time.
func (t *loop) runTasks(ctx context.Context, name api.AppName, a *app, wanted []git.Task) {
	for task, at := range a.tasks {
		switch {
		case slices.Contains(wanted, task):
		case at.cancel == nil:
			t.endTurn(at)
			delete(a.tasks, task)
		case task.Kind != git.Status && task.Kind != git.Comment: // the host may get these in any case
			at.cancel()
		}
	}
	for _, task := range wanted {
		at := a.tasks[task]
		if at == nil {
			at = &attempt{}
			a.tasks[task] = at
		}
		switch {
		case at.cancel != nil:
		case !a.due(at):
			t.endTurn(at)
		case task.Kind != git.Build || t.takeTurn(a, at):
			t.start(ctx, name, a, task)
		}
	}
}

// due reports whether a task may be tried. After a failure, a server without a git host must first have answered a
// poll, so one that refuses the rack gets nothing but the usual polls.
func (a *app) due(at *attempt) bool {
	if seen := a.repo.seen; at.failures > 0 && a.repo.host == noHost &&
		(seen == nil || seen.Problem != "" || seen.At.Before(at.failed)) {
		return false
	}
	return !time.Now().Before(at.again)
}

// takeTurn reports whether a build task may start now. If not, it keeps its place in the queue.
func (t *loop) takeTurn(a *app, at *attempt) bool {
	if at.turn == nil {
		at.turn = &turn{}
		t.fetches = append(t.fetches, at.turn)
	}
	at.turn.lane = a.lane
	at.waits = at.turn.waits(t.fetches)
	at.turn.running = at.waits == ""
	return at.turn.running
}

func (t *loop) endTurn(at *attempt) {
	t.fetches = slices.DeleteFunc(t.fetches, func(other *turn) bool { return other == at.turn })
	at.turn, at.waits = nil, ""
}

// start does a task in a goroutine.
func (t *loop) start(ctx context.Context, name api.AppName, a *app, task git.Task) {
	at, h := a.tasks[task], t.hostOf(a.repo)
	own, cancel := context.WithCancel(ctx)
	cleared := make(chan struct{})
	at.cancel, at.clear = cancel, sync.OnceFunc(func() { close(cleared) })
	j := job{loop: t, report: func(history []git.Head) error {
		select {
		case t.done <- func() { at.read, t.dirty[name] = history, true }:
		case <-own.Done():
		}
		select {
		case <-cleared:
			return nil
		case <-own.Done():
			return own.Err()
		}
	}}
	t.spawn(ctx, func() func() {
		defer cancel()
		err := panics.Catch(ctx, func() error { return j.do(own, h, name, task) })
		return func() {
			t.dirty[name] = true
			t.endTurn(at)
			at.end(err)
		}
	})
}

func (at *attempt) end(err error) {
	at.cancel = nil
	if err == nil {
		at.failures, at.problem = 0, ""
		return
	}
	at.failed, at.problem = time.Now(), err.Error()
	at.again = at.failed.Add(again.After(at.failures + 1))
	at.failures++
}

// spawn does slow work in a goroutine. The loop calls the function that it returns.
func (t *loop) spawn(ctx context.Context, work func() func()) {
	t.workers.Go(func() {
		defer panics.Recover(ctx)
		select {
		case t.done <- work():
		case <-ctx.Done():
		}
	})
}
