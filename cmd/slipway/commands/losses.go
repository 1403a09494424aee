package commands

import (
	"context"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// appLoses is shell.Loses for a command that works on an app, which may have been guessed. So it names the app.
func (s CLI) appLoses(text string) shell.Loss {
	return func(ctx context.Context, args []string) (string, error) {
		app, err := s.AppIn(".")
		if err != nil {
			return "", err
		}
		lost, err := shell.Loses(text)(ctx, args)
		return fmt.Sprintf("App %s %s", app, lost), err
	}
}

// heldBackup is a backup of any kind.
type heldBackup struct {
	id     api.BackupID
	status api.BackupStatus
}

// backupLoss says what the removal of a backup means. all are the backups of the same data, with this one.
func backupLoss(gone heldBackup, of, created string, all []heldBackup) string {
	proved, kept := 0, 0
	for _, b := range all {
		if b.id != gone.id && b.status.Kept() {
			kept++
		}
		if b.id != gone.id && b.status == api.BackupProved {
			proved++
		}
	}
	text := fmt.Sprintf("Backup %s of %s, created %s, is deleted for good.", gone.id, of, created)
	switch {
	case gone.status == api.BackupProved && proved == 0:
		return text + " It is the last proved backup."
	case gone.status.Kept() && kept == 0:
		return text + " It is the last backup that can be restored."
	}
	return fmt.Sprintf("%s That leaves %s.", text, shell.Count(proved, "proved backup"))
}

// The following return "" for a backup that does not exist: the removal reports that.

func (s CLI) resourceBackupLoss(ctx context.Context, args []string) (string, error) {
	rack, app, err := s.Open(ctx)
	if err != nil {
		return "", err
	}
	all, err := rack.Backups(ctx, app)
	i := slices.IndexFunc(all, func(b api.Backup) bool { return string(b.ID) == args[0] })
	if i < 0 {
		return "", err
	}
	gone := all[i]
	var held []heldBackup
	for _, b := range all {
		if b.Service() == gone.Service() {
			held = append(held, heldBackup{b.ID, b.Status})
		}
	}
	of := fmt.Sprintf("%s of %s", gone.Resource, app)
	return backupLoss(heldBackup{gone.ID, gone.Status}, of, s.Ago(gone.Created), held), nil
}

func (s CLI) volumeBackupLoss(ctx context.Context, args []string) (string, error) {
	_, all, err := s.volumesNamed(ctx, nil)
	for _, v := range all {
		gone := v.Backup(api.BackupID(args[0]))
		if gone == nil {
			continue
		}
		var held []heldBackup
		for _, b := range v.Backups {
			held = append(held, heldBackup{b.ID, b.Status})
		}
		of := fmt.Sprintf("the volumes of %s of %s", ownerOf(&v), v.App)
		return backupLoss(heldBackup{gone.ID, gone.Status}, of, s.Ago(gone.Created), held), nil
	}
	return "", err
}

func (s CLI) appBackupLoss(ctx context.Context, args []string) (string, error) {
	rack, app, err := s.Open(ctx)
	if err != nil {
		return "", err
	}
	all, err := rack.AppBackups(ctx, app)
	i := slices.IndexFunc(all, func(b api.AppBackup) bool { return string(b.ID) == args[0] || b.Name == args[0] })
	if i < 0 {
		return "", err
	}
	var held []heldBackup
	for _, b := range all {
		held = append(held, heldBackup{b.ID, b.Status})
	}
	return backupLoss(held[i], "the whole app "+string(app), s.Ago(all[i].Created), held), nil
}

// lossIf returns a loss that a command has only with a flag.
func lossIf(flag *bool, text string) shell.Loss {
	return func(context.Context, []string) (string, error) {
		if !*flag {
			return "", nil
		}
		return text, nil
	}
}
