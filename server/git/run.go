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
	"slipway/internal/panics"
	"slipway/internal/uploads"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/git/githosts"
	"slipway/server/steps/git"
	"slipway/server/term"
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
	repos map[repoKey]*repo
	apps  map[api.AppName]*app
	// dirty are the apps that need a step. One that is busy stays there.
	dirty map[api.AppName]bool
	// done gets what goroutines want to record at their end.
	done    chan func()
	fetches chan struct{}
	workers sync.WaitGroup
}

// app is what the leader remembers of a connection.
type app struct {
	repo  *repo
	tasks map[git.Task]*attempt
}

// attempt is a task that runs, or waits to be tried again.
type attempt struct {
	cancel   func() // nil while it does not run
	failures int
	again    time.Time
	problem  string
}

const fetchesMax = 4

var again = term.Backoff{Min: time.Second, Max: 5 * time.Minute}

// Run runs the loop until ctx ends. Only the leader may call it.
func (r *Runner) Run(ctx context.Context) error {
	t := &loop{Runner: r, hosts: map[string]*host{}, repos: map[repoKey]*repo{}, apps: map[api.AppName]*app{},
		dirty: map[api.AppName]bool{}, done: make(chan func()), fetches: make(chan struct{}, fetchesMax)}
	t.hosts[noHost] = &host{record: &state.GitHost{}}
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
		in := git.Input{Now: time.Now(), IDs: api.NewIDs(t.Rand()), Seen: a.repo.seen, Untold: a.untold()}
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

// runTasks stops the tasks that are not wanted, and starts the others. Each runs once at a time.
func (t *loop) runTasks(ctx context.Context, name api.AppName, a *app, wanted []git.Task) {
	for task, at := range a.tasks {
		switch {
		case slices.Contains(wanted, task):
		case at.cancel == nil:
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
		if at.cancel != nil || time.Now().Before(at.again) {
			continue
		}
		own, cancel := context.WithCancel(ctx)
		at.cancel = cancel
		h := t.host(a.repo.host)
		t.spawn(ctx, func() func() {
			defer cancel()
			err := panics.Catch(ctx, func() error { return t.do(own, h, name, task) })
			return func() { t.dirty[name] = true; at.end(err) }
		})
	}
}

func (at *attempt) end(err error) {
	at.cancel = nil
	if err == nil {
		at.failures, at.problem = 0, ""
		return
	}
	at.again, at.problem = time.Now().Add(again.After(at.failures+1)), err.Error()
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
