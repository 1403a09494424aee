package backups

import (
	"context"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/server/data/helper"
)

// Archives reads the archives of databases.
type Archives interface {
	// Load puts the data of a point into a process that runs archiveCommand.
	Load(ctx context.Context, p api.Point, into *api.Process) error
	// Find returns the point of a moment, or an error if the archive cannot restore it.
	Find(ctx context.Context, record *api.VolumeRecord, m api.When) (api.Point, error)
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
func archiveCommand(record *api.VolumeRecord) []string {
	if baseIsDump(record) {
		return nil
	}
	return idleCommand
}

// fillFromArchive is fill for a restore to a point.
func (r *Runner) fillFromArchive(ctx context.Context, record *api.VolumeRecord) (notes string, err error) {
	point := *record.Restore.Point
	p, spec, err := r.newHelper(record.Key(), archiveCommand(record))
	if err != nil {
		return "", err
	}
	p.Ask = fillingAsk(r.cfg.Store.View(), record.Key(), spec, point.Disk)
	p.Cause, p.Run.Restore = "restores "+record.Restore.Source(), point.Base
	err = r.fillForArchive(ctx, record, fills(record, p), func(ctx context.Context, p *api.Process) (err error) {
		if err = r.cfg.Archives.Load(ctx, point, p); err == nil {
			notes, err = r.carryOver(ctx, record, p)
		}
		return err
	})
	return notes, err
}

// Trial is fillFromArchive on a temporary volume, for the proof of a base backup that needs some disk space.
func (r *Runner) Trial(
	ctx context.Context, k api.ServiceKey, id api.BackupID, disk api.Bytes, load func(context.Context, *api.Process) error,
) error {
	record := recordOf(r.cfg.Store.View(), k)
	h, err := r.temporary(k, archiveCommand(record), id, disk)
	if err != nil {
		return err
	}
	defer r.discard(ctx, h)
	return r.fillForArchive(ctx, record, h, load)
}

// fillForArchive is fillWith for a helper that runs archiveCommand.
func (r *Runner) fillForArchive(
	ctx context.Context, record *api.VolumeRecord, h helper.Helper, load func(context.Context, *api.Process) error,
) error {
	return r.fillWith(ctx, h, func(ctx context.Context, p *api.Process) error {
		if baseIsDump(record) {
			if err := r.prepare(ctx, recordOf(r.cfg.Store.View(), record.Key()), p); err != nil {
				return err
			}
		}
		return load(ctx, p)
	})
}

func baseIsDump(record *api.VolumeRecord) bool {
	return engines.Of(record.Resource).Archive.Log == engine.BinaryLog
}
