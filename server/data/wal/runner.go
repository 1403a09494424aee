package wal

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// Store is the replicated state.
type Store interface {
	Propose(ctx context.Context, e state.Entry) (state.Result, error)
	View() *state.View
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
}

// Secrets opens the secrets in the state.
type Secrets interface {
	Release(r *api.Release) (api.ReleaseSecrets, error)
}

// Trial runs use with a separate process of a resource, in which no server runs and which has room for so much data.
type Trial func(
	ctx context.Context, k api.ServiceKey, id api.BackupID, disk api.Bytes, use func(context.Context, *api.Process) error,
) error

// Config configures a Runner.
type Config struct {
	Store   Store
	Agents  helper.Agents
	Secrets Secrets
	Vault   Vault
	Trial   Trial
	Rand    func() uint64
	Now     func() time.Time
	Log     *slog.Logger
}

// Runner keeps the archives, and reads them.
type Runner struct {
	cfg Config
	// A place in these is needed to make a base backup, and to prove one.
	copying, proving chan struct{}

	mu      sync.Mutex
	keepers map[api.VolumeID]*keeper
	readers map[api.VolumeID]int // nothing is removed from an archive while it is read
}

// concurrentMax is how many base backups are made at the same time, and how many are proved.
const concurrentMax = 2

// New returns a Runner.
func New(cfg Config) *Runner {
	return &Runner{
		cfg: cfg, copying: make(chan struct{}, concurrentMax), proving: make(chan struct{}, concurrentMax),
		keepers: map[api.VolumeID]*keeper{}, readers: map[api.VolumeID]int{},
	}
}

// passEvery is the shortest time between two looks at the state, which may change thousands of times a second.
const passEvery = 100 * time.Millisecond

// Run keeps the archive of each Postgres database, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	defer func() {
		cancel()
		tasks.Wait()
		r.mu.Lock()
		defer r.mu.Unlock()
		clear(r.keepers)
	}()
	orphans := newSweeper(r)
	tasks.Go(func() { orphans.run(ctx) })
	for v := r.cfg.Store.View(); ; {
		r.pass(ctx, v, &tasks)
		orphans.look(v)
		sleep(ctx, passEvery)
		var err error
		if v, err = r.cfg.Store.Next(ctx, v.Index()); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// pass gives each database a keeper, and tells it what has changed.
func (r *Runner) pass(ctx context.Context, v *state.View, tasks *sync.WaitGroup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := map[api.VolumeID]bool{}
	for record := range v.AllVolumes() {
		if !isPostgres(record) {
			continue
		}
		known[record.ID] = true
		if k, ok := r.keepers[record.ID]; ok {
			k.see(v, record)
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		k := newKeeper(r, record, stop)
		k.see(v, record)
		r.keepers[record.ID] = k
		tasks.Go(func() { k.follow(ctx) })
		tasks.Go(func() { k.runChores(ctx) })
		tasks.Go(func() { k.runMarks(ctx) })
	}
	for id, k := range r.keepers {
		if !known[id] {
			k.stop()
			delete(r.keepers, id)
		}
	}
}

func isPostgres(r *api.VolumeRecord) bool { return r.Resource == "postgres" || r.Resource == "postgis" }

// keeper returns the keeper of a database; nil for none.
func (r *Runner) keeper(id api.VolumeID) *keeper {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keepers[id]
}

// reading keeps the files of an archive until the result is called.
func (r *Runner) reading(id api.VolumeID) (done func()) {
	count := func(n int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.readers[id] += n; r.readers[id] == 0 {
			delete(r.readers, id)
		}
	}
	count(1)
	return func() { count(-1) }
}

func (r *Runner) isRead(id api.VolumeID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.readers[id] > 0
}

// propose proposes a command, and returns an error if it is refused too.
func (r *Runner) propose(ctx context.Context, cmd state.Command) error {
	res, err := r.cfg.Store.Propose(ctx, state.Entry{At: r.cfg.Now(), Actor: "rack", Command: cmd})
	if err == nil && res.Err != nil {
		return res.Err
	}
	return err
}

// open returns a process of a resource as a target, with the flags that its server has.
func (r *Runner) open(p *api.Process) (target, error) {
	v := r.cfg.Store.View()
	release, known := v.Release(p.Release)
	spec, described := v.Spec(p.Release, p.Service)
	if !known || !described {
		return target{}, api.NotFound("release", string(p.Release), nil)
	}
	secrets, err := r.cfg.Secrets.Release(release)
	if err != nil {
		return target{}, err
	}
	own := secrets.Services[p.Service]
	command, _ := manifest.Tune(spec, own.Command, p.Ask.Memory)
	return target{process{r.cfg.Agents, p, helper.LoginOf(own.Env)}, command[min(1, len(command)):]}, nil
}
