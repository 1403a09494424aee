package backups

import (
	"context"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
	"slipway/server/data/helper"
)

// Store is the replicated state.
type Store interface {
	Propose(ctx context.Context, e state.Entry) (state.Result, error)
	View() *state.View
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
}

// Objects stores the archives, on every server.
type Objects interface {
	Put(ctx context.Context, r io.Reader, limit api.Bytes) (string, api.Bytes, error)
	Open(digest string) (*os.File, error)
	// Fetch copies an object from another server to this one.
	Fetch(ctx context.Context, digest string) error
	Free() (api.Bytes, error)
}

// Secrets opens and seals the secrets in the state.
type Secrets interface {
	Release(r *api.Release) (api.ReleaseSecrets, error)
	SealCommand(p *api.Process, command []string) error
	Logins(r *api.VolumeRecord) (api.Logins, error)
	Backup(b *api.Backup) (string, error)
	SealBackup(b *api.Backup, key string) error
}

// Config configures a Runner.
type Config struct {
	Store   Store
	Agents  helper.Agents
	Objects Objects
	Secrets Secrets
	Vault   *vault.Store
	// Archives are read by restores to a point in time.
	Archives Archives
	// Bucket returns the bucket that gets every backup.
	Bucket func(s *state.BackupStore) (Bucket, error)
	// Epoch is that of the servers. The folder of another epoch in the bucket is only read.
	Epoch string
	// Spread copies an object to the servers, and returns when a majority has it.
	Spread func(ctx context.Context, digest string) error
	Rand   func() uint64
	Now    func() time.Time
	Log    *slog.Logger
}

// Runner makes, verifies and reads backups.
type Runner struct {
	cfg Config

	mu   sync.Mutex
	busy map[api.BackupID]bool
}

// New returns a Runner.
func New(cfg Config) *Runner { return &Runner{cfg: cfg, busy: map[api.BackupID]bool{}} }

// concurrentMax is how many backups are made at the same time.
const concurrentMax = 2

// putAgain is the wait before a result is recorded again after an error.
const putAgain = time.Second

// Run makes, verifies and restores the backups that the state asks for, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { r.runBucketSync(ctx) })
	tasks.Go(func() { r.runRestores(ctx) })
	turns := make(chan struct{}, concurrentMax)
	for v := r.cfg.Store.View(); ; {
		for b := range v.BackupsOpen() {
			if r.begin(b.ID) {
				tasks.Go(func() {
					defer r.end(b.ID)
					select {
					case turns <- struct{}{}:
						defer func() { <-turns }()
						r.runBackup(ctx, b)
					case <-ctx.Done():
					}
				})
			}
		}
		var err error
		if v, err = r.cfg.Store.Next(ctx, v.Index()); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
	}
}

func (r *Runner) begin(id api.BackupID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.busy[id] {
		return false
	}
	r.busy[id] = true
	return true
}

func (r *Runner) end(id api.BackupID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.busy, id)
}

// runBackup makes a backup, unless it exists already, and verifies it.
func (r *Runner) runBackup(ctx context.Context, asked *api.Backup) {
	b, open := r.latest(asked)
	if !open {
		return
	}
	r.stopStale(ctx, &b)
	if b.Digest == "" {
		if err := r.create(ctx, &b); err != nil {
			b.Status, b.Message = api.BackupFailed, err.Error()
		} else {
			r.put(ctx, b) // so that a new leader only has to verify it
		}
	}
	if b.Status == api.BackupRunning {
		r.verify(ctx, &b)
	}
	b.Ended = r.cfg.Now()
	if ctx.Err() != nil {
		return
	}
	r.cfg.Log.Info("backup ended", "app", b.App, "resource", b.Resource, "backup", b.ID, "status",
		b.Status, "message", b.Message)
	r.put(ctx, b)
}

// latest returns a backup from the newest state, and whether there is anything to do for it.
func (r *Runner) latest(asked *api.Backup) (api.Backup, bool) {
	for b := range r.cfg.Store.View().BackupsOpen() {
		if b.ID == asked.ID {
			return *b, true
		}
	}
	return api.Backup{}, false
}

// put records the progress of a backup. If the state refuses it, the backup was removed, for example with its app.
func (r *Runner) put(ctx context.Context, b api.Backup) {
	for {
		res, err := r.propose(ctx, state.PutBackup{Backup: b})
		if err == nil && res.Err != nil {
			r.cfg.Log.Warn("backup is not wanted any more", "backup", b.ID, "err", res.Err)
		}
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(putAgain):
		}
	}
}

func (r *Runner) propose(ctx context.Context, cmd state.Command) (state.Result, error) {
	return r.cfg.Store.Propose(ctx, state.Entry{At: r.cfg.Now(), Actor: "rack", Command: cmd})
}
