package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) restoreAppCommand() *cobra.Command {
	called, yes, noBackup := "", false, false
	c := s.NewCommand(shell.Command{
		Use: "restore [NAME]", Names: shell.AppNames, Short: "Restore the databases and volumes of an app together",
		Long: "Replace the data of all databases and volumes of an app with those of a backup that\n" +
			"`slipway apps backup` has made. The rack loads all parts beside the data in use, and then switches\n" +
			"to all of them at once. If one part fails, nothing changes. The present data are backed up first. If\n" +
			"you interrupt the command after that, the rack continues. The release does not change.",
		Example: "  slipway apps restore shop\n  slipway apps restore shop --backup before-import", Args: shell.Between(0, 1),
		Run: s.withApp(func(ctx context.Context, rack *client.Client, app api.AppName) error {
			b, err := findAppBackup(ctx, rack, app, called)
			if err != nil {
				return err
			}
			if !b.Status.Kept() {
				return api.Errorf(api.CodeConflict, "backup %s is %s, so nothing was restored: %s", b.ID, b.Status, partsLine(&b))
			}
			if !yes {
				if err := s.Confirm(ctx, fmt.Sprintf("Replace all data of %s (%s) with backup %s, created %s?", app,
					partsLine(&b), b.ID, s.Ago(b.Created))); err != nil {
					return err
				}
			}
			return s.restoreApp(ctx, rack, &b, noBackup)
		}),
	})
	c.Flags().StringVar(&called, "backup", "", "ID or name of the backup (default: the newest that you have made)")
	c.Flags().BoolVar(&noBackup, "no-backup", false, "do not back up the data that is replaced")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	return c
}

// appRestored is the JSON output of the restore of an app.
type appRestored struct {
	Before   api.BackupID `json:"before"` // has the data that were replaced; "" if there is none
	Restored api.BackupID `json:"restored"`
}

func (s CLI) restoreApp(ctx context.Context, rack *client.Client, b *api.AppBackup, noBackup bool) error {
	done := appRestored{Restored: b.ID}
	if !noBackup {
		before, err := s.backUpApp(ctx, rack, b.App, api.BackupSet{Before: b.ID})
		switch code := api.CodeOf(err); {
		case err == nil:
			done.Before = before.ID
		case ctx.Err() == nil && slices.Contains([]api.Code{api.CodeConflict, api.CodeNotFound, api.CodeInternal}, code):
			s.Say("The restore goes on without it: %s", shell.OneLine(err.Error())) // a sick app is what restores are for
		default:
			return err
		}
	}
	var parts []api.VolumeRecord
	if err := s.Step("Restoring "+string(b.App), func() (_ string, err error) {
		parts, err = s.switchData(ctx, rack, b, "")
		return fmt.Sprintf("backup %s: %s", b.ID, partsLine(b)), err
	}); err != nil {
		return err
	}
	s.sayWayBack(b.App, done.Before, parts)
	err := s.Step("Starting", func() (string, error) { return "", s.awaitRestored(ctx, rack, parts, true) })
	if err != nil {
		return err
	}
	s.noteLeftOut(ctx, rack, b.App, b, "Not in the backup, and unchanged")
	if now, err := rack.App(ctx, b.App); err == nil && now.Release != b.Release {
		s.Say("The backup was made with release %s, and %s is active; to go back to that code too: "+
			"slipway releases rollback %[1]s -a %[3]s", b.Release, now.Release, b.App)
	}
	return s.Print(done, shell.Nothing)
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
				return false, api.Errorf(api.CodeConflict, "%s was not restored: %s; no data of %s have changed", v.Name(),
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

func (s CLI) sayWayBack(app api.AppName, before api.BackupID, parts []api.VolumeRecord) {
	if before != "" {
		s.Say("To go back: slipway apps restore %s --backup %s", app, before)
		return
	}
	var commands []string
	for _, r := range parts {
		if old := r.Replaced(); old != nil {
			commands = append(commands, api.RevertCommand(app, string(r.ID), old.Number))
		}
	}
	if len(commands) > 0 {
		s.Say("What the nodes have of the old data is kept for a day; to go back: %s", strings.Join(commands, "; "))
	}
}
