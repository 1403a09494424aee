package backups

import (
	"context"
	"fmt"
	"io"
	"time"

	"filippo.io/age"

	"slipway/api"
	"slipway/raftstore/state"
)

// The limits when a backup is verified.
const (
	verifyMax = 12 * time.Hour
	startMax  = 10 * time.Minute // until the process for it runs
	stopMax   = 10 * time.Second // to propose that the process stops
)

// verify verifies a backup: it loads the backup into a separate process, and records the result.
func (r *Runner) verify(ctx context.Context, b *api.Backup) {
	b.Tables, b.Rows, b.Message = 0, 0, ""
	p, err := r.start(ctx, b)
	if err != nil {
		b.Status, b.Message = api.BackupUntried, "there was nothing to try it on: "+err.Error()
		return
	}
	defer r.stop(ctx, p.ID)
	Prove(b, func(use func(io.Reader) error) error {
		_, err := r.read(ctx, b, use)
		return err
	}, r.shellOf(ctx, p))
	if now, _ := r.cfg.Store.View().Process(p.ID); b.Status == api.BackupUntried && now != nil && !now.Live() {
		b.Message = "the process that was to load it ended: " + now.Observed.Message
	}
}

// read opens the archive of a backup, and passes its dump to load.
func (r *Runner) read(ctx context.Context, b *api.Backup, load func(io.Reader) error) (rows, error) {
	secret, err := r.cfg.Secrets.Backup(b)
	if err != nil {
		return nil, err
	}
	key, err := age.ParseX25519Identity(secret)
	if err != nil {
		return nil, damagedError{fmt.Errorf("the key of backup %s: %w", b.ID, err)}
	}
	f, err := r.open(ctx, b)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil, damagedError{fmt.Errorf("no server has it: %w", err)}
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return read(f, key, load)
}

// start starts a process with the image and the settings of the resource, but without its volumes, and waits until it
// runs.
func (r *Runner) start(ctx context.Context, b *api.Backup) (*api.Process, error) {
	v := r.cfg.Store.View()
	release, spec := releaseOf(v, b.Service())
	if spec == nil {
		return nil, api.NotFound("resource", string(b.Resource), nil)
	}
	secrets, err := r.cfg.Secrets.Release(release)
	if err != nil {
		return nil, err
	}
	p := api.Process{
		ID: api.NewIDs(r.cfg.Rand()).Process(), App: b.App, Service: spec.Name, Kind: api.KindRun,
		Release: release.ID, Ask: spec.Scale.Ask,
		Cause: "tries backup " + string(b.ID), Run: &api.RunSpec{Timeout: verifyMax, Author: "rack", Backup: b.ID},
	}
	p.Ask.Disk = 3 * b.Dump // the dump, and the data loaded from it
	if err := r.cfg.Secrets.SealCommand(&p, secrets.Services[spec.Name].Command); err != nil {
		return nil, err
	}
	res, err := r.propose(ctx, state.CreateProcess{Process: p})
	if err != nil {
		return nil, err
	}
	if res.Err != nil {
		return nil, res.Err
	}
	now, err := r.awaitStart(ctx, p.ID)
	if err != nil {
		r.stop(ctx, p.ID)
	}
	return now, err
}

// releaseOf returns the release that describes a resource: the one in force, or the newest one that has it.
func releaseOf(v *state.View, k api.ServiceKey) (*api.Release, *api.ServiceSpec) {
	if a, ok := v.App(k.App); ok {
		if spec, ok := v.Spec(v.TargetRelease(a), k.Service); ok {
			r, _ := v.Release(v.TargetRelease(a))
			return r, spec
		}
	}
	for r := range v.Releases(k.App) {
		if spec, ok := v.Spec(r.ID, k.Service); ok && r.Build != "" {
			return r, spec
		}
	}
	return nil, nil
}

func (r *Runner) awaitStart(ctx context.Context, id api.ProcessID) (*api.Process, error) {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	for v, waiting := r.cfg.Store.View(), ""; ; {
		p, ok := v.Process(id)
		switch {
		case !ok:
			return nil, api.Errorf(api.CodeNotFound, "process %s was removed", id)
		case p.Observed.State == api.StateRunning:
			return p, nil
		case !p.Live():
			return nil, api.Errorf(api.CodeConflict, "process %s ended: %s", id, p.Observed.Message)
		}
		waiting = p.Waiting
		next, err := r.cfg.Store.Next(ctx, v.Index())
		if err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "process %s did not start within %s: %s", id, startMax, waiting)
		}
		v = next
	}
}

// stop stops a process that verified a backup. It also tries if this server is no longer the leader, because the
// proposal may still be accepted.
func (r *Runner) stop(ctx context.Context, id api.ProcessID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopMax)
	defer cancel()
	if _, err := r.propose(ctx, state.StopProcess{Process: id, Reason: "the backup has been tried"}); err != nil {
		r.cfg.Log.Warn("process that tried a backup not stopped yet", "process", id, "err", err)
	}
}

// stopStale stops the processes with which an earlier leader verified a backup.
func (r *Runner) stopStale(ctx context.Context, b *api.Backup) {
	for p := range r.cfg.Store.View().LiveOf(b.Service()) {
		if p.Run != nil && p.Run.Backup == b.ID {
			r.stop(ctx, p.ID)
		}
	}
}
