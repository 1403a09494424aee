package pools

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"slipway/api"
	phases "slipway/api/pools"
	"slipway/raftstore/state"
	"slipway/server/panics"
	step "slipway/server/steps/pools"
	"slipway/server/term"
)

// How often Run polls, and how long a provider may take.
const (
	interval  = 2 * time.Second
	listSoon  = 5 * time.Second // while machines come or go
	listEvery = time.Minute
	listLimit = time.Minute
	callLimit = 10 * time.Minute
	// checkLimit is how long an operator waits who sets a provider.
	checkLimit = 15 * time.Second
	// passesMax limits the decisions about one pool at a time.
	passesMax = 10
	// jumpMin is the least change of the clock that starts the waits again.
	jumpMin = 30 * time.Second
)

// Config configures a Runner.
type Config struct {
	Store term.Proposer
	// Programs is the directory with the programs that may create machines. Secret returns what a webhook expects.
	Programs string
	Secret   func(*state.Fleet) (string, error)
	// Group returns the Auto Scaling group of a pool.
	Group func(*state.Fleet) (Provider, error)
	// Open returns the provider of a pool; nil opens what its settings say.
	Open func(*state.Fleet) (Provider, error)
	// NewSecret creates the secret with which a machine joins: encrypted, and its hash. Machine returns what the provider
	// needs to create the machine.
	NewSecret func(api.NodeID) (sealed, hash []byte, err error)
	Machine   func(*state.Fleet, api.NodeID) (Machine, error)
	// Missing asks the scheduler.
	Missing func(v *state.View, t step.Trial, now time.Time, ids *api.IDs) (int, error)
	// Tasks returns the room that the tasks of jobs lack; nil if there are none.
	Tasks func(v *state.View, pool api.PoolName, now time.Time) []step.Room
	// Serves reports whether a node may still have connections from a load balancer; nil if there is none.
	Serves func(api.NodeID) bool
	Rand   func() uint64
	Now    func() time.Time
	Log    *slog.Logger
}

// Runner adds and removes machines. It is for one server, which may be the leader several times.
type Runner struct {
	Config

	mu   sync.Mutex
	next map[api.PoolName]string
}

// New returns a Runner.
func New(cfg Config) *Runner {
	r := &Runner{Config: cfg, next: map[api.PoolName]string{}}
	if r.Open == nil {
		r.Open = r.open
	}
	return r
}

func (r *Runner) open(f *state.Fleet) (Provider, error) {
	switch f.Provider {
	case phases.Command:
		return OpenProgram(r.Programs, f.Program)
	case phases.AWS:
		return r.Group(f)
	}
	secret, err := r.Secret(f)
	return Hook{URL: f.URL, Secret: secret}, err
}

// Check returns an error if this server would not get machines in the way that the settings of a pool say. Webhooks are
// not called for this.
func (r *Runner) Check(ctx context.Context, pool api.PoolName, g *phases.Growth) error {
	if g.Provider == phases.Webhook {
		return nil
	}
	p, err := r.open(&state.Fleet{Pool: pool, Growth: *g})
	if c, ok := p.(checker); ok && err == nil {
		ctx, cancel := context.WithTimeout(ctx, checkLimit)
		defer cancel()
		err = c.Check(ctx)
	}
	return err
}

// checker is a provider that knows whether it suits the settings of its pool.
type checker interface{ Check(context.Context) error }

// Next says what happens next in a pool, and why; "" if this server does not know.
func (r *Runner) Next(pool api.PoolName) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next[pool]
}

func (r *Runner) say(pool api.PoolName, next string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next[pool] = next
}

// loop is the work of one term as the leader. Only its own goroutine uses it, except for what mu guards.
type loop struct {
	*Runner
	since time.Time // see step.Input.Leader
	calls sync.WaitGroup

	mu    sync.Mutex
	lists map[api.PoolName]*listing
	busy  map[api.NodeID]bool // machines that the provider is being asked about
}

// listing is what is known of the machines that a provider lists.
type listing struct {
	running bool
	last    *step.List // nil after a failure
	began   time.Time  // zero if it is due
}

// Run polls at all pools again and again, until ctx ends. Then it ends the calls in progress: the next leader finds
// out what has become of them.
func (r *Runner) Run(ctx context.Context) error {
	t := &loop{Runner: r, since: r.Now(), lists: map[api.PoolName]*listing{}, busy: map[api.NodeID]bool{}}
	defer t.calls.Wait()
	last := r.Now()
	term.Every(ctx, interval, func() {
		now := r.Now()
		if jump := now.Round(0).Sub(last.Round(0)) - now.Sub(last); jump.Abs() > jumpMin { // Round removes the monotonic time
			t.since = now
		}
		last = now
		for f := range r.Store.View().Fleets() {
			if !f.Manual {
				t.list(ctx, f)
			}
			t.pool(ctx, f.Pool)
		}
	})
	return nil
}

// list asks a provider for its machines, if it is time to.
func (t *loop) list(ctx context.Context, f *state.Fleet) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.lists[f.Pool]
	if l == nil {
		l = &listing{}
		t.lists[f.Pool] = l
	}
	began, every := t.Now(), listEvery
	for _, m := range f.Machines {
		if m.Phase.Coming() || m.Phase == phases.Removing {
			every = listSoon
		}
	}
	if l.running || began.Sub(l.began) < every {
		return
	}
	l.running, l.began = true, began
	t.calls.Go(func() {
		defer panics.Recover(ctx)
		found, err := t.ask(ctx, f)
		if ctx.Err() != nil {
			return
		}
		t.mu.Lock()
		l.running, l.last = false, nil
		if err == nil {
			l.last = &step.List{Began: began, Machines: found}
		}
		t.mu.Unlock()
		t.note(ctx, f.Pool, "", err)
	})
}

func (t *loop) ask(ctx context.Context, f *state.Fleet) (map[api.NodeID]int, error) {
	ctx, cancel := context.WithTimeout(ctx, listLimit)
	defer cancel()
	p, err := t.Open(f)
	if err != nil {
		return nil, err
	}
	list, err := p.List(ctx, f.Pool)
	found := map[api.NodeID]int{}
	for _, id := range list {
		found[id]++
	}
	return found, err
}

// note records a problem of a provider, or that it is over.
func (t *loop) note(ctx context.Context, pool api.PoolName, id api.NodeID, err error) {
	cmd := state.NoteProblem{Pool: pool, Machine: id}
	if err != nil {
		cmd.Problem = err.Error()
	}
	f, ok := t.Store.View().Fleet(pool)
	if !ok || id == "" && f.Problem == cmd.Problem {
		return
	}
	if i, known := f.Machine(id); id != "" && (!known || f.Machines[i].Problem == cmd.Problem) {
		return
	}
	t.propose(ctx, cmd)
}

// propose reports whether a command was applied.
func (t *loop) propose(ctx context.Context, cmd state.Command) bool {
	err := term.Try(ctx, t.Store, t.Now, cmd)
	if err != nil && ctx.Err() == nil {
		t.Log.Warn("pool not changed", "command", cmd.Type(), "err", err)
	}
	return err == nil
}

// pool decides about one pool until there is nothing more to decide.
func (t *loop) pool(ctx context.Context, name api.PoolName) {
	for range passesMax {
		v := t.Store.View()
		f, ok := v.Fleet(name)
		if !ok || ctx.Err() != nil {
			return
		}
		now, ids := t.Now(), api.NewIDs(t.Rand())
		in := step.Input{Now: now, IDs: ids, Leader: t.since, Serves: t.Serves}
		in.Missing = func(trial step.Trial) (int, error) { return t.Missing(v, trial, now, ids) }
		if t.Tasks != nil {
			in.Tasks = t.Tasks(v, name, now)
		}
		t.mu.Lock()
		if l := t.lists[name]; l != nil {
			in.List = l.last
		}
		t.mu.Unlock()
		plan := step.Step(v, f, in)
		if plan.Next != "" {
			t.say(name, plan.Next)
		}
		for _, backup := range plan.Backups {
			t.propose(ctx, backup) // the next pass asks again for one that has not begun
		}
		done := 0
		for _, act := range plan.Acts {
			if t.act(ctx, f, act) {
				done++
			}
		}
		if done == 0 {
			return
		}
	}
}

// act records a move, and then asks the provider for what belongs to it.
func (t *loop) act(ctx context.Context, f *state.Fleet, act step.Act) bool {
	id := act.Move.Machine
	t.mu.Lock()
	busy := t.busy[id]
	t.mu.Unlock()
	if busy && act.Call != "" {
		return false // its last call has not ended
	}
	if act.Move.To == phases.Wanted {
		var err error
		if act.Move.Sealed, act.Move.Hash, err = t.NewSecret(id); err != nil {
			t.Log.Error("no secret for a machine", "node", id, "err", err)
			return false
		}
	}
	if !t.propose(ctx, act.Move) {
		return false
	}
	if act.Call != "" {
		t.mu.Lock()
		t.busy[id] = true
		t.mu.Unlock()
		t.calls.Go(func() { t.call(ctx, f, act) })
	}
	return true
}

// call asks a provider to create or end a machine.
func (t *loop) call(ctx context.Context, f *state.Fleet, act step.Act) {
	id := act.Move.Machine
	limited, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	p, err := t.Open(f)
	m := Machine{ID: id, Pool: f.Pool}
	switch {
	case err != nil:
	case act.Call == step.Remove:
		err = panics.Catch(ctx, func() error { return p.Remove(limited, m) })
		err = cmp.Or(err, step.Lingers(f, id, t.Now()))
	default:
		if m, err = t.Machine(f, id); err == nil {
			err = panics.Catch(ctx, func() error { return p.Add(limited, m) })
		}
	}
	t.mu.Lock()
	delete(t.busy, id)
	if l := t.lists[f.Pool]; l != nil {
		l.began = time.Time{} // look at once what has become of it
	}
	t.mu.Unlock()
	if ctx.Err() == nil {
		t.note(ctx, f.Pool, id, err)
	}
}
