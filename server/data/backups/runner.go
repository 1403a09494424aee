package backups

import (
	"context"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
	"slipway/server/data/helper"
	"slipway/server/panics"
	"slipway/server/term"
)

// Objects stores the files of backups, on every server.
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
	Store   term.Store
	Agents  helper.Agents
	Objects Objects
	Secrets Secrets
	Vault   *vault.Store
	// TempFile returns a file without a name, on the disk of Objects.
	TempFile func() (*os.File, error)
	// ImageEnv returns the variables that an image in the registry sets.
	ImageEnv func(ctx context.Context, repo, digest string) ([]string, error)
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
	cfg     Config
	helpers helper.Leader
	turns   term.Turns
	uploads uploads
	adding  sync.Map // has the api.VolumeID of each database that Add is loading a dump into
	denied  atomic.Pointer[denial]
}

// concurrentMax is how many backups are made or verified at the same time.
const concurrentMax = 2

// New returns a Runner.
func New(cfg Config) *Runner {
	cfg.Agents = helper.Patient{Agents: cfg.Agents}
	return &Runner{cfg: cfg, helpers: helper.Leader{Store: cfg.Store, Now: cfg.Now}, turns: term.NewTurns(concurrentMax)}
}

// Run makes, verifies and restores the backups that the state asks for, until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	defer term.Beside(ctx, r.runBucketSync, func(ctx context.Context) {
		term.Each(ctx, r.cfg.Store, term.Work[string, *api.VolumeRecord]{
			Wanted: restores, Do: r.runRestore, Failed: "restore not recorded", Log: r.cfg.Log,
		})
	}, func(ctx context.Context) {
		term.Each(ctx, r.cfg.Store, term.Work[api.BackupID, *api.Backup]{
			Wanted: proofs, Do: r.runProof, Failed: "proof not recorded", Log: r.cfg.Log,
		})
	})()
	term.Each(ctx, r.cfg.Store, term.Work[api.BackupID, *api.Backup]{
		Wanted: backups, Do: r.runBackup, Failed: "backup not recorded", Log: r.cfg.Log,
	})
	return nil
}

// backups returns those that are to be made or verified.
func backups(v *state.View) map[api.BackupID]*api.Backup {
	all := map[api.BackupID]*api.Backup{}
	for b := range v.BackupsOpen() {
		if b.Status == api.BackupRunning {
			all[b.ID] = b
		}
	}
	return all
}

// proofs returns the backups that restores have left untested, and whose turn has come.
func proofs(v *state.View) map[api.BackupID]*api.Backup {
	all := map[api.BackupID]*api.Backup{}
	for b := range v.BackupsOpen() {
		if b.AwaitsProof() && v.ProofBlocker(b) == nil {
			all[b.ID] = b
		}
	}
	return all
}

// runBackup makes a backup, unless it exists already, and verifies it, unless a restore is waiting for it.
func (r *Runner) runBackup(ctx context.Context, asked *api.Backup) error {
	b := *asked
	if r.pointForClone(ctx, &b) {
		return r.put(ctx, b)
	}
	if b.Digest == "" {
		if err := panics.Catch(ctx, func() error { return r.createWhenServed(ctx, &b) }); err != nil {
			b.Status, b.Message, b.Digest = api.BackupFailed, err.Error(), ""
			return r.end(ctx, b)
		}
		if r.cfg.Store.View().ProofMayFollow(&b) {
			b.Status, b.Reason, b.Message = api.BackupUntried, api.ReasonProofFollows, "it is tested after the restore"
			return r.end(ctx, b)
		}
		if err := r.put(ctx, b); err != nil { // so that a new leader only has to verify it
			return err
		}
	}
	return r.runProof(ctx, &b)
}

// runProof verifies a backup whose dump is stored, and records the result.
func (r *Runner) runProof(ctx context.Context, stored *api.Backup) error {
	b := *stored
	b.Reason = ""
	if err := r.turns.Take(ctx, func() error { return r.verify(ctx, &b) }); err != nil {
		return err
	}
	return r.end(ctx, b)
}

// end records the status of a backup.
func (r *Runner) end(ctx context.Context, b api.Backup) error {
	b.Ended = r.cfg.Now()
	r.cfg.Log.Info("backup ended", "app", b.App, "resource", b.Resource, "backup", b.ID, "status",
		b.Status, "message", b.Message)
	return r.put(ctx, b)
}

// put records the progress of a backup. If the state refuses it, the backup was cancelled, or removed with its app.
func (r *Runner) put(ctx context.Context, b api.Backup) error {
	return term.Do(ctx, r.cfg.Store, r.cfg.Now, state.PutBackup{Backup: b})
}
