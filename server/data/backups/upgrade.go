package backups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// upgrade starts the new version on the new generation, checks that it takes the schema, pauses the database, and
// copies its data. It returns what the copy has left out. The state ends the pause however the upgrade ends.
func (r *Runner) upgrade(ctx context.Context, record *api.VolumeRecord) (notes string, err error) {
	ctx, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	to := record.Restore.Upgrade.To
	if err := r.awaitImage(ctx, to); err != nil {
		return "", err
	}
	p, err := r.startFilling(ctx, record, sizeOf(r.cfg.Store.View(), record))
	if err != nil {
		return "", fmt.Errorf("start %s: %w", to.Image, err)
	}
	ctx, ended := r.whileLive(ctx, p.ID)
	defer ended()
	notes, err = r.copyInto(ctx, record, p)
	if now, ok := r.cfg.Store.View().Process(p.ID); err != nil && ok && !now.Live() {
		return "", fmt.Errorf("process %s with %s ended: %s; see: slipway logs --process %s -a %s", p.ID, to.Image,
			now.Observed.Message, p.ID, p.App)
	}
	if err != nil {
		return "", err
	}
	return notes, r.shutDown(ctx, p.ID)
}

// sizeOf returns what stands for the backup of an upgrade. Its dump is as large as that of the last one.
func sizeOf(v *state.View, record *api.VolumeRecord) *api.Backup {
	b := &api.Backup{ID: api.NoBackup}
	for _, last := range v.Backups(record.App, record.Service) {
		if last.Status.Kept() {
			b.Dump = last.Dump
			break
		}
	}
	return b
}

// awaitImage waits for the build that fetches the image of a version.
func (r *Runner) awaitImage(ctx context.Context, to api.DatabaseVersion) error {
	for v, err := r.cfg.Store.View(), error(nil); err == nil; v, err = r.cfg.Store.Next(ctx, v.Index()) {
		switch b, ok := v.Build(to.Build); {
		case !ok:
			return api.NotFound("build", string(to.Build), nil)
		case b.Status == api.BuildFailed:
			return fmt.Errorf("the image %s cannot be fetched: %s", to.Image, b.Failure)
		case b.Status == api.BuildComplete:
			return nil
		}
	}
	return fmt.Errorf("the image %s has not arrived", to.Image)
}

// copyInto checks the upgrade while the database serves its clients, and then copies its data into a process.
func (r *Runner) copyInto(ctx context.Context, record *api.VolumeRecord, p *api.Process) (notes string, err error) {
	if err := r.prepare(ctx, record, p); err != nil {
		return "", fmt.Errorf("%s does not start: %w", record.Restore.Upgrade.To.Image, err)
	}
	old, err := running(r.cfg.Store.View(), record.Key())
	if err != nil {
		return "", err
	}
	check := func(from, to Shell) error { return CheckUpgrade(record.Resource, from, to) }
	if err := r.between(ctx, old, p, check); err != nil {
		return "", err
	}
	if old, err = r.pause(ctx, record); err != nil {
		return "", err
	}
	err = r.between(ctx, old, p, func(from, to Shell) (err error) {
		if err := from(manifest.ToolsOf(record.Resource).Ready, nil, nil); err != nil {
			return fmt.Errorf("restart it without clients: %w", err)
		}
		notes, err = CopyUpgrade(record.Resource, from, to)
		return err
	})
	return notes, err
}

// between runs work with the shells of the old and the new server. It ends if the old one does.
func (r *Runner) between(ctx context.Context, old, p *api.Process, work func(from, to Shell) error) error {
	ctx, ended := r.whileLive(ctx, old.ID)
	defer ended()
	err := work(r.shellOf(ctx, old), r.shellOf(ctx, p))
	if now, ok := r.cfg.Store.View().Process(old.ID); err != nil && (!ok || !now.Live()) {
		return fmt.Errorf("process %s, which had the old version, ended meanwhile", old.ID)
	}
	return err
}

// pauseMax limits the wait for the restart of a database without its clients.
const pauseMax = 5 * time.Minute

// pause restarts a database without its clients, and returns its new process.
func (r *Runner) pause(ctx context.Context, record *api.VolumeRecord) (*api.Process, error) {
	ctx, cancel := context.WithTimeout(ctx, pauseMax)
	defer cancel()
	res, err := r.propose(ctx,
		state.PauseDatabase{App: record.App, Volume: record.ID, Generation: record.Restore.Into.Number})
	if err != nil {
		return nil, err
	}
	if res.Err != nil {
		return nil, res.Err
	}
	for v := r.cfg.Store.View(); err == nil; v, err = r.cfg.Store.Next(ctx, v.Index()) {
		now, ok := v.Volume(record.App, record.ID)
		if !ok || !now.Restoring() {
			return nil, errors.New("it has ended")
		}
		if loss := v.LossOf(now); loss != nil {
			return nil, errors.New(loss.Cause)
		}
		for p := range v.LiveOf(record.Key()) { // the pause has told all copies before it to stop
			if now.Isolated() && p.Kind == api.KindService && p.Desired == api.DesiredRun &&
				p.Observed.State == api.StateRunning {
				return p, nil
			}
		}
	}
	return nil, fmt.Errorf("it did not restart without its clients within %s", pauseMax)
}
