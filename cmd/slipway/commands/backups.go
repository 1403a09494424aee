package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

const backupsHelp = "List the backups of the app's databases, of its volumes and of the whole app,\n" +
	"and the period in which each database can be restored to any second.\n\n" +
	"The rack backs up every database and volume each night, and tests each backup\n" +
	"by restoring it. A backup that passes this test is called proved. To back up\n" +
	"the rack itself, use `slipway rack backup`."

func (s CLI) backupsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "backups", Short: "Back up and restore databases, volumes and whole apps", Long: backupsHelp,
		Example: "  slipway backups\n  slipway backups create\n  slipway backups restore database --at \"10m ago\"\n" +
			"  slipway backups undo database",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.listBackups(ctx, c, anyKind) }),
	})
	c.AddCommand(
		s.listBackupsCommand(anyKind), s.removeBackupCommand(anyKind), s.createBackupCommand(anyKind),
		s.restoreBackupCommand(anyKind), s.undoCommand(anyKind), s.getBackupCommand(), s.tryBackupCommand(),
	)
	return c
}

func (s CLI) listBackupsCommand(only targetKind) *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "list [NAME]", Short: "List backups, and how far back you can restore", Args: shell.Between(0, 1),
		Long:    backupsHelp + "\n\nNAME limits the list to one database, or to the volumes of one service.",
		Example: "  slipway backups list\n  slipway backups list database",
		Run:     s.OnApp(func(ctx context.Context, c shell.Call) error { return s.listBackups(ctx, c, only) }),
	})
}

// backupList is the JSON output of `slipway backups`.
type backupList struct {
	Databases []api.Backup    `json:"databases"`
	Volumes   []volumeBackup  `json:"volumes"`
	App       []api.AppBackup `json:"app"`
	Windows   []restoreWindow `json:"windows"`
}

// restoreWindow is a period in which a database can be restored to any second.
type restoreWindow struct {
	Resource api.ResourceName `json:"resource"`
	api.Window
}

func (s CLI) listBackups(ctx context.Context, c shell.Call, only targetKind) error {
	data, err := loadAppData(ctx, c.Rack, c.App)
	if err == nil && len(c.Args) > 0 {
		data, err = data.only(c.Args[0])
	}
	if err != nil {
		return err
	}
	list := backupList{
		Databases: append([]api.Backup{}, data.backups...), Volumes: backupsOfVolumes(data.volumes),
		App: append([]api.AppBackup{}, data.whole...),
	}
	switch only {
	case oneDatabase:
		return s.printBackups(list.Databases)
	case serviceVolumes:
		return s.printVolumeBackups(list.Volumes)
	case wholeApp:
		return s.printAppBackups(list.App)
	}
	if list.Windows, err = restoreWindows(ctx, c, data.databases); err != nil {
		return err
	}
	return s.Print(list, func() error { return s.printBackupList(c.App, &list) })
}

func restoreWindows(ctx context.Context, c shell.Call, databases []api.ResourceInfo) ([]restoreWindow, error) {
	windows := []restoreWindow{}
	for _, r := range databases {
		archive, err := describeArchive(ctx, c.Rack, c.App, &r)
		if err != nil {
			return nil, err
		}
		if archive == nil {
			continue
		}
		for _, w := range archive.Windows {
			windows = append(windows, restoreWindow{r.Name, w})
		}
	}
	return windows, nil
}

// printBackupList prints a table for each kind of backup that the app has.
func (s CLI) printBackupList(app api.AppName, list *backupList) error {
	gap := ""
	for _, section := range []struct {
		title string
		rows  int
		print func() error
	}{
		{"Restore to any second:", len(list.Windows), func() error { return s.printWindows(list.Windows) }},
		{"Databases:", len(list.Databases), func() error { return s.printBackups(list.Databases) }},
		{"Volumes:", len(list.Volumes), func() error { return s.printVolumeBackups(list.Volumes) }},
		{"Whole app:", len(list.App), func() error { return s.printAppBackups(list.App) }},
	} {
		if section.rows == 0 {
			continue
		}
		fmt.Fprintln(s.Out, gap+s.Paint(s.Out, shell.Bold, section.title))
		if err := section.print(); err != nil {
			return err
		}
		gap = "\n"
	}
	if gap == "" {
		s.Say("There are no backups yet. To create one: slipway backups create -a %s", app)
	}
	return nil
}

func (s CLI) printWindows(all []restoreWindow) error {
	return shell.List(s.Shell, all, nil, []string{"DATABASE", "SINCE", "WINDOW"}, func(w restoreWindow) []string {
		return []string{string(w.Resource), s.Ago(w.From), w.String()}
	})
}

func (s CLI) createBackupCommand(only targetKind) *cobra.Command {
	var said kindFlags
	name, base := "", false
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "create [NAME]", Short: "Back up the whole app, a database or a service's volumes now",
		Args: shell.Between(0, 1), Long: createBackupHelp,
		Example: "  slipway backups create --name before-import\n  slipway backups create database\n" +
			"  slipway backups create web",
		Run: s.OnApp(func(ctx context.Context, call shell.Call) error {
			found, err := findBackupTarget(ctx, call, only, said)
			if err == nil {
				err = found.checkFlags(c)
			}
			switch {
			case err != nil:
				return err
			case found.kind == oneDatabase:
				return s.createResourceBackup(ctx, call.Rack, call.App, api.ResourceName(found.name), base)
			case found.kind == serviceVolumes:
				return s.createVolumeBackups(ctx, call.Rack, found.volumes)
			}
			return s.createAppBackup(ctx, call.Rack, call.App, name)
		}),
	})
	if only == anyKind {
		said.add(c)
	}
	if only.includes(wholeApp) {
		c.Flags().StringVar(&name, "name", "", "a name for a backup of the whole app")
	}
	if only.includes(oneDatabase) {
		c.Flags().BoolVar(&base, "base", false, "take a database's base backup for point-in-time restores instead")
	}
	return c
}

// findBackupTarget returns the data that the command line asks to back up.
func findBackupTarget(ctx context.Context, c shell.Call, only targetKind, said kindFlags) (target, error) {
	switch {
	case only == oneDatabase:
		return target{kind: only, name: c.Args[0]}, nil
	case only == serviceVolumes:
		volumes, err := namedVolumes(ctx, c)
		if len(c.Args) == 0 {
			volumes = keep(volumes, func(v api.VolumeStatus) bool {
				return v.Resource == "" && len(v.Current.Used) > 0
			})
		}
		return target{kind: only, volumes: volumes}, err
	case len(c.Args) == 0:
		return target{kind: wholeApp}, nil
	}
	return findTarget(ctx, c.Rack, c.App, c.Args[0], said)
}

const createBackupHelp = "Back up now, in addition to the nightly backups. NAME is a database, a bucket,\n" +
	"a service with volumes, or a volume's ID. Without NAME, all of the app's\n" +
	"databases and volumes go into a single backup, and the rack keeps the seven\n" +
	"newest of those.\n\n" +
	"A service is frozen briefly, so that all its files are captured at the same\n" +
	"moment. The rack tests each backup by restoring it next to the live data. The\n" +
	"backup continues even if you press Ctrl-C."

// askWhich is the error for a command that would otherwise have to guess which data to replace.
func askWhich(ctx context.Context, c shell.Call, verb string) error {
	data, err := loadAppData(ctx, c.Rack, c.App)
	if err != nil {
		return err
	}
	if len(data.names()) == 0 {
		return api.Errorf(api.CodeNotFound, "app %s has no databases or volumes, so there is nothing to %s", c.App, verb)
	}
	choices := slices.Concat(data.names(), []string{"--all for the whole app"})
	return shell.Usage("say what to %s in %s, as in `slipway backups %[1]s %[3]s`; the choices are: %s", verb, c.App,
		choices[0], strings.Join(choices, ", "))
}
