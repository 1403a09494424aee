package backups

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// Archives reads the archives of databases.
type Archives interface {
	// Load puts the data of a point into a process that runs archiveCommand.
	Load(ctx context.Context, p api.Point, into *api.Process) error
	// Present returns the point of this moment, if that can take the place of a dump for a process of a release.
	Present(ctx context.Context, k api.ServiceKey, release api.ReleaseID) (api.Point, bool)
}

// pointForClone ends the backup that fills a clone at once, if the archive has all that the clone needs.
func (r *Runner) pointForClone(ctx context.Context, b *api.Backup) bool {
	if b.Set == nil || b.Set.Clone == "" || b.Digest != "" {
		return false
	}
	p, ok := r.cfg.Archives.Present(ctx, b.Service(), b.Set.Release)
	if ok {
		b.Point, b.Whole, b.Ended = &p, true, r.cfg.Now()
		b.Status, b.Message = api.BackupUntried, "it is a moment of the archive, and has no dump"
	}
	return ok
}

// idleCommand is the command of a process that gets its work from the leader. It ends with 0 when it is stopped.
var idleCommand = []string{"sh", "-c", `trap 'exit 0' INT TERM; while :; do sleep 1 & wait $!; done`}

// archiveCommand returns the command of a process that gets the data of an archive. Postgres gets files, so no server
// may run. The others get a dump, and nil starts their server.
func archiveCommand(v *state.View, k api.ServiceKey) []string {
	if spec, ok := v.SpecFor(k); ok && api.HasBinaryLog(spec.Resource) {
		return nil
	}
	return idleCommand
}

// fillFromArchive is fill for a restore to a point.
func (r *Runner) fillFromArchive(ctx context.Context, record *api.VolumeRecord) error {
	point := *record.Restore.Point
	p, spec, err := r.newHelper(record.Key(), archiveCommand(r.cfg.Store.View(), record.Key()))
	if err != nil {
		return err
	}
	p.Ask = fillingAsk(r.cfg.Store.View(), record.Key(), spec, point.Disk)
	p.Cause, p.Run.Restore = "restores "+record.Restore.Source(), point.Base
	return r.fillWith(ctx, fills(record, p), func(ctx context.Context, p *api.Process) error {
		if api.HasBinaryLog(record.Resource) {
			if err := r.prepare(ctx, record, p); err != nil {
				return err
			}
		}
		return r.cfg.Archives.Load(ctx, point, p)
	})
}

// Trial runs use with a helper of a resource, without its volumes, that runs archiveCommand. id is the backup that it
// tries, and disk the space that it needs.
func (r *Runner) Trial(
	ctx context.Context, k api.ServiceKey, id api.BackupID, disk api.Bytes, use func(context.Context, *api.Process) error,
) error {
	p, spec, err := r.newHelper(k, archiveCommand(r.cfg.Store.View(), k))
	if err != nil {
		return err
	}
	p.Ask, p.Cause, p.Run.Backup = spec.Scale.Ask, "tries base backup "+string(id), id
	p.Ask.Disk = disk
	return r.helpers.Run(ctx, helper.Helper{ID: p.ID, Create: state.CreateProcess{Process: p}}, use)
}
