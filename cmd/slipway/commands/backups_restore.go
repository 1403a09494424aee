package commands

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// restoreFlags are the flags of `slipway backups restore`.
type restoreFlags struct {
	yes, noBackup bool
	point         pointFlags
	to            string
	from, path    string
	moment        *api.When // what point asks for; nil for a backup
}

func (f *restoreFlags) add(c *cobra.Command, only targetKind) {
	c.Flags().BoolVar(&f.noBackup, "no-backup", false, "do not back up the current data first")
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	if only.includes(oneDatabase) {
		c.Flags().StringVar(&f.point.at, "at", "",
			"restore a database to this time; in UTC, unless it ends with a zone such as +02:00")
		c.Flags().StringVar(&f.point.release, "before-release", "",
			"restore a database to the moment before this release and its migrations")
		c.Flags().BoolVar(&f.point.latest, "latest", false, "restore a database to the latest moment in its archive")
		c.Flags().StringVar(&f.to, "to", "", "restore into this database instead")
	}
	if only.includes(serviceVolumes) {
		c.Flags().StringVar(&f.path, "path", "", "restore only this file or directory of a volume")
		c.Flags().StringVar(&f.from, "from", "", "app that the volume backup belongs to (default: this app)")
	}
}

func (s CLI) restoreBackupCommand(only targetKind) *cobra.Command {
	var f restoreFlags
	var said kindFlags
	all := only == wholeApp
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "restore NAME|--all [BACKUP]", Short: "Restore a database, a service's volumes or the whole app",
		Args: shell.Between(0, 2), Long: restoreBackupHelp,
		Example: "  slipway backups restore database\n  slipway backups restore database --at \"2026-05-04 09:12\"\n" +
			"  slipway backups restore database --before-release v41\n" +
			"  slipway backups restore web KABCDEFGHIJ --path /data/logo.png\n" +
			"  slipway backups restore --all before-import",
		Check: func(_ context.Context, args []string) (err error) {
			switch {
			case slices.Contains(args, ""):
				return shell.Usage("an argument is empty; to restore the newest backup, leave BACKUP out")
			case all && len(args) > 1:
				return shell.Usage("--all restores the whole app, so its only argument is a backup; got %q", args)
			case len(args) > 0:
				f.moment, err = f.point.moment(s.Now(), args[1:], c.Flags().Changed)
			}
			return err
		},
		Run: s.OnApp(func(ctx context.Context, call shell.Call) error {
			kind := only
			if all {
				kind = wholeApp
			}
			found, err := findRestoreTarget(ctx, call, kind, api.AppName(f.from), said)
			if err == nil {
				err = found.checkFlags(c)
			}
			if err != nil {
				return err
			}
			return s.restoreTarget(ctx, call, found, f)
		}),
	})
	f.add(c, only)
	if only == anyKind {
		said.add(c)
		c.Flags().BoolVar(&all, "all", false, "restore all of the app's databases and volumes together")
	}
	return c
}

const restoreBackupHelp = "Replace data with a backup. NAME is a database, a bucket, a service with\n" +
	"volumes, or a volume's ID. The default BACKUP is the newest one, ignoring those\n" +
	"that earlier restores created; a database's must be proved (tested).\n\n" +
	"The rack loads the backup next to the live data, on any node, and switches over\n" +
	"only if that succeeds. This works even if the data's node is lost. The old data\n" +
	"is kept for a day, for `slipway backups undo`. The restore continues even if\n" +
	"you press Ctrl-C, and you can follow it with `slipway apps operations`.\n\n" +
	"A database is backed up first, unless its data is lost. If that is not possible,\n" +
	"nothing is restored without --no-backup. You can also restore Postgres, MySQL and\n" +
	"MariaDB to any second in the window that `slipway backups` shows, which takes\n" +
	"no backup first. If one of these has lost its data, the default is the latest\n" +
	"possible moment, unless there is a newer backup. To leave the database\n" +
	"unchanged and restore into another one of the same type, pass --to.\n\n" +
	"A service restarts with its restored volumes. To restore a single file or\n" +
	"directory, pass --path with its path inside the container; the volumes are then\n" +
	"backed up first. To rescue files that a process wrote outside its volumes, pass\n" +
	"the exited process as BACKUP. `slipway status` lists such processes for a week.\n\n" +
	"With --all, BACKUP is the ID or name of a backup of the whole app. The current\n" +
	"data is backed up first, and all parts switch at once. If any part fails,\n" +
	"nothing changes. The app's release stays the same."

// findRestoreTarget returns the data that the command line names. from is the value of --from.
func findRestoreTarget(
	ctx context.Context, c shell.Call, only targetKind, from api.AppName, said kindFlags,
) (target, error) {
	switch {
	case only == wholeApp:
		return target{kind: only}, nil
	case only != anyKind:
		return target{kind: only, name: c.Args[0]}, nil
	case len(c.Args) == 0:
		return target{}, askWhich(ctx, c, "restore")
	case namesProcess(c.Args): // the rescue itself says what to do if the service has no volumes yet
		return target{kind: serviceVolumes, name: c.Args[0]}, nil
	}
	return findTarget(ctx, c.Rack, cmp.Or(from, c.App), c.Args[0], said)
}

func (s CLI) restoreTarget(ctx context.Context, c shell.Call, t target, f restoreFlags) error {
	if t.kind == wholeApp {
		return s.askAndRestoreApp(ctx, c.Rack, c.App, shell.First(c.Args), f)
	}
	args := slices.Concat([]string{t.name}, c.Args[1:])
	if t.kind == serviceVolumes {
		return (&volumeRestore{s, f}).run(ctx, c.Rack, c.App, args)
	}
	return s.restoreResource(ctx, c.Rack, c.App, args, f)
}
