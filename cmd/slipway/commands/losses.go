package commands

import (
	"context"
	"fmt"
	"time"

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
	id      api.BackupID
	name    string // only a backup of the whole app can have one
	status  api.BackupStatus
	created time.Time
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

// lossIf returns a loss that a command has only with a flag.
func lossIf(flag *bool, text string) shell.Loss {
	return func(context.Context, []string) (string, error) {
		if !*flag {
			return "", nil
		}
		return text, nil
	}
}
