package commands

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) createResourceBackup(
	ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceName, base bool,
) error {
	if base {
		return s.createBaseBackup(ctx, rack, app, r)
	}
	b, err := s.backUp(ctx, rack, app, r)
	if err != nil {
		return err
	}
	s.NoteVolumes(ctx, rack, app, "The volumes of services have their own backups")
	return s.Print(b, shell.Nothing)
}

// backUp makes a backup of a resource, and waits until it is complete.
func (s CLI) backUp(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceName) (api.Backup, error) {
	return s.awaitBackup(ctx, rack, app, "Backing up "+string(r), func() (api.Backup, error) {
		return rack.BackUp(ctx, app, r)
	})
}

// backupEvery is the polling interval while a backup is in progress.
const backupEvery = 500 * time.Millisecond

// awaitBackup calls begin, which starts work on a backup, and waits for its end. If the backup is not usable, it
// returns an error.
func (s CLI) awaitBackup(
	ctx context.Context, rack *client.Client, app api.AppName, what string, begin func() (api.Backup, error),
) (b api.Backup, err error) {
	err = s.Step(what, func() (string, error) {
		if b, err = begin(); err != nil {
			return "", err
		}
		work := operationWork(api.OpBackup, api.OperationID(b.ID))
		err := s.Await(ctx, work, backupEvery, func() (bool, error) {
			now, err := findBackup(ctx, rack, app, b.ID)
			if err == nil {
				b = now
			}
			return b.Status != api.BackupRunning, err
		})
		if err != nil {
			return "", err
		}
		if !b.Status.Kept() {
			return "", api.Errorf(api.CodeInternal, "backup %s %s: %s", b.ID, b.Status, b.Message)
		}
		return s.backupLine(&b), nil
	})
	return b, err
}

func findBackup(ctx context.Context, rack *client.Client, app api.AppName, id api.BackupID) (api.Backup, error) {
	all, err := rack.Backups(ctx, app)
	for _, b := range all {
		if b.ID == id {
			return b, nil
		}
	}
	if err == nil {
		err = api.NotFoundSee("backup", string(id), nil, "slipway backups -a "+string(app))
	}
	return api.Backup{}, err
}

// backupLine describes a backup in one line: "KABC proved, 3 tables with 120 rows, 12 KB, 2 hours ago".
func (s CLI) backupLine(b *api.Backup) string {
	if b == nil {
		return ""
	}
	parts := []string{string(b.ID) + " " + string(b.Status)}
	if b.Tables > 0 {
		parts = append(parts, shell.Count(b.Tables, "table")+" with "+shell.Count(int(b.Rows), "row"))
	}
	if b.Size > 0 {
		parts = append(parts, b.Size.String())
	}
	parts = append(parts, s.Ago(b.Created))
	if b.Message != "" {
		parts = append(parts, shell.OneLine(b.Message))
	}
	if b.OnlyInBucket() {
		parts = append(parts, "only in "+b.Elsewhere)
	} else if b.Elsewhere != "" {
		parts = append(parts, "also in "+b.Elsewhere)
	}
	if b.StoreProblem != "" {
		parts = append(parts, "not in the bucket: "+shell.OneLine(b.StoreProblem))
	}
	return strings.Join(parts, ", ")
}

func (s CLI) getBackupCommand() *cobra.Command {
	file := ""
	c := s.NewCommand(shell.Command{
		Use: "get BACKUP", Short: "Download a backup of a database or of volumes", Args: shell.Between(1, 1),
		Long: "Download a backup to a file or to standard output. For a database, you get a\n" +
			"dump, as from `slipway resources export`. For volumes, you get a tar archive\n" +
			"with one directory for each volume. If the download fails, no partial file is\n" +
			"left behind.",
		Example: "  slipway backups get KABCDEFGHIJ -f shop.sql\n  slipway backups get KBCDEFGHIJK -f files.tar",
		Check:   func(context.Context, []string) error { return s.CheckOutput(file) },
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			write := func(w io.Writer) error { return c.Rack.ReadBackup(ctx, c.App, api.BackupID(c.Args[0]), w) }
			return s.WriteOutput(file, write, map[string]any{"backup": c.Args[0]})
		}),
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to write (default: standard output)")
	return c
}

func (s CLI) tryBackupCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "try BACKUP", Short: "Test a database backup again", Args: shell.Between(1, 1),
		Long: "Test a backup by loading it into a new database and comparing the result with\n" +
			"what the original database contained.",
		Example: "  slipway backups try KABCDEFGHIJ",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			b, err := s.awaitBackup(ctx, c.Rack, c.App, "Trying "+c.Args[0], func() (api.Backup, error) {
				return c.Rack.TryBackup(ctx, c.App, api.BackupID(c.Args[0]))
			})
			if err != nil {
				return err
			}
			return s.Print(b, shell.Nothing)
		}),
	})
}

func (s CLI) printBackups(all []api.Backup) error {
	head := []string{"BACKUP", "RESOURCE", "STATUS", "CREATED", "SIZE", "BUCKET", ""}
	return shell.List(s.Shell, all, nil, head, func(b api.Backup) []string {
		size := ""
		if b.Size > 0 {
			size = b.Size.String()
		}
		where := ""
		switch {
		case b.StoreProblem != "":
			where = "failed"
		case b.Elsewhere != "":
			where = "yes"
		}
		return []string{string(b.ID), string(b.Resource), string(b.Status), s.Ago(b.Created), size, where, backupNotes(&b)}
	})
}

// backupNotes returns what else there is to know about a backup.
func backupNotes(b *api.Backup) string {
	notes := []string{b.Message, b.StoreProblem}
	if b.Before == api.BeforeImport {
		notes = append(notes, "made before an import")
	} else if b.Before != "" {
		notes = append(notes, "made before the restore of "+string(b.Before))
	}
	if !b.Expires.IsZero() {
		notes = append(notes, "deleted after "+b.Expires.UTC().Format("2006-01-02 15:04")+" UTC: backups was lowered")
	}
	return strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), "; ")
}
