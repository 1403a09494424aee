package commands

import (
	"context"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// A rack before format 13 does not own restores. In this file, the command takes their steps itself.

// runInSteps backs up, and then restores.
func (r restore) runInSteps(ctx context.Context, noBackup bool) (done restored, err error) {
	done = restored{Resource: r.into, Restored: r.backup.ID}
	if !noBackup {
		if done.Before, err = r.saveFirst(ctx); client.WithoutGenerations(err) {
			done.Before, err = r.inPlace(ctx)
			return done, err
		} else if err != nil {
			return done, err
		}
	}
	return r.fill(ctx, done, func() (api.VolumeRecord, error) {
		return r.rack.StartRestore(ctx, r.app, r.backup.ID, r.into)
	})
}

// saveFirst backs up the data that the restore replaces, if that is possible: a sick database is what restores are for.
func (r restore) saveFirst(ctx context.Context) (api.BackupID, error) {
	begun, err := r.rack.PrepareRestore(ctx, r.app, r.backup.ID, r.into)
	if err != nil || begun.ID == "" {
		return "", err
	}
	b, err := r.cli.awaitBackup(ctx, r.rack, r.app, "Backing up "+string(r.into),
		func() (api.Backup, error) { return begun, nil })
	if b.Status == api.BackupFailed || b.Status == api.BackupDamaged {
		r.cli.Say("The restore goes on without it: %s", shell.OneLine(err.Error()))
		return "", nil
	}
	return b.ID, err
}

// inPlace restores in a rack whose volumes have no generations. It returns the backup of the data that were replaced.
// Such a rack lets that backup push out the oldest one.
func (r restore) inPlace(ctx context.Context) (api.BackupID, error) {
	kept, err := r.rack.Backups(ctx, r.app)
	if err != nil {
		return "", err
	}
	kept = slices.DeleteFunc(kept, func(b api.Backup) bool {
		return b.Resource.Service() != r.into.Service() || !b.Status.Kept()
	})
	if len(kept) == api.BackupsDefault && kept[len(kept)-1].ID == r.backup.ID {
		return "", api.Errorf(api.CodeConflict,
			"backup %s is the oldest, and this rack would delete it when it backs up the present data; nothing was changed; delete another backup first, or upgrade the rack: slipway rack upgrade", r.backup.ID)
	}
	before, err := r.cli.backUp(ctx, r.rack, r.app, r.into)
	if err != nil {
		return "", fmt.Errorf("%w; to restore a database that cannot be backed up, upgrade the rack: slipway rack upgrade",
			err)
	}
	if err := r.cli.Step("Restoring "+string(r.into), func() (string, error) {
		return "", r.rack.Restore(ctx, r.app, r.backup.ID, r.into)
	}); err != nil {
		return "", fmt.Errorf("%w; the old data of %s is in backup %s", err, r.into, before.ID)
	}
	return before.ID, nil
}

// restoreInSteps backs up, and then restores.
func (r *volumeRestore) restoreInSteps(
	ctx context.Context, rack *client.Client, app api.AppName, source *api.VolumeStatus, chosen api.BackupID,
) (now api.VolumeStatus, before api.BackupID, err error) {
	if before, err = r.saveFirst(ctx, rack, app, source, chosen); err != nil {
		return now, "", fmt.Errorf("%w; nothing was restored; to go on without a backup, add --no-backup", err)
	}
	err = r.cli.Step("Restoring the volumes of "+ownerOf(source), func() (string, error) {
		begun, err := rack.RestoreVolume(ctx, app,
			client.VolumeRestore{From: source.App, Volume: source.ID, Backup: chosen, Path: r.path})
		if err != nil {
			return "", err
		}
		now, err = r.cli.awaitVolume(ctx, rack, &begun, func(v *api.VolumeStatus) (bool, error) {
			return v.AwaitRestore(begun.Restore.Into.Number, v.Ready || v.Idle, r.cli.Now())
		})
		return fmt.Sprintf("backup %s, on node %s", chosen, now.Current.NodeName), err
	})
	return now, before, err
}

// saveFirst backs up the volumes in which a path is about to be replaced. A restore of all keeps the old generation.
func (r *volumeRestore) saveFirst(
	ctx context.Context, rack *client.Client, app api.AppName, source *api.VolumeStatus, chosen api.BackupID,
) (api.BackupID, error) {
	if r.path == "" || r.noBackup {
		return "", nil
	}
	all, err := rack.VolumeRecords(ctx, app)
	for _, v := range all {
		alike := v.Service == source.Service && v.Slot == source.Slot ||
			slices.ContainsFunc(v.Shared, func(name string) bool { return slices.Contains(source.Shared, name) })
		if v.Loss == nil && (v.ID == source.ID || app != source.App && alike) {
			b, err := r.cli.backUpVolume(ctx, rack, &v, chosen)
			return b.ID, err
		}
	}
	return "", err // the rack says why there is nothing to restore into
}

// restoreAppInSteps backs up, and then restores. It returns the backup of the data that were replaced.
func (s CLI) restoreAppInSteps(
	ctx context.Context, rack *client.Client, b *api.AppBackup, noBackup bool,
) (before api.BackupID, err error) {
	if !noBackup {
		saved, err := s.backUpApp(ctx, rack, b.App, api.BackupSet{Before: b.ID})
		switch code := api.CodeOf(err); {
		case err == nil:
			before = saved.ID
		case ctx.Err() == nil && slices.Contains([]api.Code{api.CodeConflict, api.CodeNotFound, api.CodeInternal}, code):
			s.Say("The restore goes on without it: %s", shell.OneLine(err.Error())) // a sick app is what restores are for
		default:
			return "", err
		}
	}
	var parts []api.VolumeRecord
	err = s.Step("Restoring "+string(b.App), func() (_ string, err error) {
		parts, err = s.switchData(ctx, rack, b, "")
		return fmt.Sprintf("backup %s: %s", b.ID, partsLine(b)), err
	})
	if err != nil {
		return "", err
	}
	s.sayWayBack(b.App, before, parts)
	return before, s.Step("Starting", func() (string, error) { return "", s.awaitRestored(ctx, rack, parts, true) })
}

// switchData restores a backup into its app or into a clone, and returns the parts when all are in use.
func (s CLI) switchData(
	ctx context.Context, rack *client.Client, b *api.AppBackup, clone api.AppName,
) ([]api.VolumeRecord, error) {
	begun, err := rack.RestoreApp(ctx, b, clone)
	if err != nil {
		return nil, err
	}
	return begun, s.awaitRestored(ctx, rack, begun, false)
}

// awaitRestored waits until the generations that a restore fills are in use, and with ready until they are served.
// It brings the records up to date.
func (s CLI) awaitRestored(ctx context.Context, rack *client.Client, begun []api.VolumeRecord, ready bool) error {
	for i := range begun {
		into := begun[i].Restore.Into.Number
		now, err := s.awaitVolume(ctx, rack, &begun[i], func(v *api.VolumeStatus) (bool, error) {
			if last := v.Restore; last != nil && last.Into.Number == into && last.Status == api.RestoreFailed {
				return false, api.Errorf(api.CodeConflict, "%s was not restored: %s; no data of %s has changed", v.Name(),
					last.Message, v.App)
			}
			return v.AwaitRestore(into, !ready || v.Ready || v.Idle, s.Now())
		})
		if err != nil {
			return err
		}
		begun[i] = now.VolumeRecord
	}
	return nil
}
