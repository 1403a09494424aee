package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// runPatch takes a patch as far as the restart of its database, or records why it has failed. Every step can be
// repeated, so the patch continues after its backup and under a new leader.
func (r *Runner) runPatch(ctx context.Context, record *api.VolumeRecord) error {
	err := r.patch(ctx, record)
	if err == nil || ctx.Err() != nil || term.Temporary(err) {
		return err
	}
	return term.Unrefused(term.Do(ctx, r.cfg.Store, r.cfg.Now, state.EndRestore{
		App: record.App, Volume: record.ID, Generation: record.Restore.Into.Number, Failure: err.Error(),
	}))
}

func (r *Runner) patch(ctx context.Context, record *api.VolumeRecord) error {
	to := record.Restore.Upgrade.To
	if err := r.awaitImage(ctx, to); err != nil {
		return err
	}
	apply := state.ApplyPatch{App: record.App, Volume: record.ID, Generation: record.Restore.Into.Number}
	before, next := r.cfg.Store.View().PatchImages(record)
	if before.Digest == next.Digest {
		return term.Do(ctx, r.cfg.Store, r.cfg.Now, apply)
	}
	beforeEnv, beforeErr := r.cfg.ImageEnv(ctx, before.Repository, before.Digest)
	nextEnv, nextErr := r.cfg.ImageEnv(ctx, next.Repository, next.Digest)
	if err := cmp.Or(beforeErr, nextErr); err != nil {
		return api.Errorf(api.CodeConflict, "the versions of the two images cannot be compared: %v", err)
	}
	spec := &api.ServiceSpec{Resource: record.Resource, Image: to.Image}
	if err := manifest.CheckPatch(spec, nextEnv, beforeEnv); err != nil {
		return err
	}
	if err := r.backUpForPatch(ctx, record); err != nil {
		return err
	}
	return r.helpers.Pause(ctx, record, apply, nil)
}

// backUpForPatch returns nil once the patch has a usable backup.
func (r *Runner) backUpForPatch(ctx context.Context, record *api.VolumeRecord) error {
	if _, err := r.awaitBackups(ctx, record); err != nil {
		return err
	}
	begin := state.BackUpForPatch{
		App: record.App, Volume: record.ID, Generation: record.Restore.Into.Number, Backup: api.NewIDs(r.cfg.Rand()).Backup(),
	}
	if err := term.Do(ctx, r.cfg.Store, r.cfg.Now, begin); err != nil {
		return fmt.Errorf("its backup could not start: %w", err)
	}
	v, err := r.awaitBackups(ctx, record)
	if err != nil {
		return err
	}
	now, ok := v.Volume(record.App, record.ID)
	if !ok {
		return api.NotFound("volume", string(record.ID), nil)
	}
	if status, why := v.Saved(now); !status.Kept() {
		return api.Errorf(api.CodeConflict, "its backup failed: %s", why)
	}
	return nil
}

// awaitBackups waits until no backup of a volume or database is running.
func (r *Runner) awaitBackups(ctx context.Context, record *api.VolumeRecord) (*state.View, error) {
	return term.Await(ctx, r.cfg.Store, func(v *state.View) bool {
		return !slices.ContainsFunc(v.Backups(record.App, record.Service),
			func(b *api.Backup) bool { return b.Status == api.BackupRunning })
	})
}
