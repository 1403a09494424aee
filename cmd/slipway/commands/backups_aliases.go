package commands

import (
	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

// The commands in this file are hidden names of the subcommands of `slipway backups`. Each is limited to one kind of
// data, so that `resources restore` never replaces the volumes of a service that has the same name.

func (s CLI) appBackupAliases() []*cobra.Command {
	backup := ""
	create := s.takesApp(s.createBackupCommand(wholeApp), nil)
	list := s.takesApp(s.listBackupsCommand(wholeApp), nil)
	list.AddCommand(s.removeBackupCommand(wholeApp))
	restore := s.takesApp(s.restoreBackupCommand(wholeApp), &backup)
	restore.Flags().StringVar(&backup, "backup", "", "ID or name of the backup (default: the newest one)")
	return []*cobra.Command{
		alias("backups create", " -a shop", "backup [APP]", 0, 1, create),
		alias("backups", " -a shop", "backups [APP]", 0, 1, list),
		alias("backups restore --all", " before-import -a shop", "restore [APP]", 0, 1, restore),
	}
}

func (s CLI) databaseBackupAliases() []*cobra.Command {
	list := s.listBackupsCommand(oneDatabase)
	list.AddCommand(
		s.listBackupsCommand(oneDatabase), s.removeBackupCommand(oneDatabase), s.getBackupCommand(), s.tryBackupCommand(),
	)
	return []*cobra.Command{
		alias("backups create", " database", "backup RESOURCE", 1, 1, s.createBackupCommand(oneDatabase)),
		alias("backups", "", "backups", 0, 0, list),
		alias("backups restore", " database", "restore RESOURCE [BACKUP]", 1, 2, s.restoreBackupCommand(oneDatabase)),
	}
}

func (s CLI) volumeBackupAliases() []*cobra.Command {
	list := s.listBackupsCommand(serviceVolumes)
	list.AddCommand(s.listBackupsCommand(serviceVolumes), s.removeBackupCommand(serviceVolumes))
	return []*cobra.Command{
		alias("backups create", " web", "backup [SERVICE|ID]", 0, 1, s.createBackupCommand(serviceVolumes)),
		alias("backups", "", "backups", 0, 0, list),
		alias("backups restore", " web --from staging", "restore SERVICE|ID [BACKUP|PROCESS]", 1, 2,
			s.restoreBackupCommand(serviceVolumes)),
		alias("backups undo", " web", "revert SERVICE|RESOURCE|ID...", 1, -1, s.undoCommand(serviceVolumes)),
	}
}

// alias makes c a hidden name of a listed command, with its own usage line and number of arguments. example has the
// arguments with which the listed command acts on the same kind of data.
func alias(listed, example, use string, least, most int, c *cobra.Command) *cobra.Command {
	c.Use, c.Args = use, shell.Between(least, most)
	if most == 0 {
		c.Args = shell.NoArgs
	}
	c.Long = "This is another name for `slipway " + listed + "`.\n" +
		"It takes only the arguments and flags that this page shows. The example does\n" +
		"the same with the listed name."
	c.Example = "  slipway " + listed + example
	return shell.SameAs(listed, c)
}

// takesApp makes c read its argument as the name of the app. c gets the value of a flag as its argument instead, unless
// that is nil or empty.
func (s CLI) takesApp(c *cobra.Command, flag *string) *cobra.Command {
	run := c.RunE
	c.ValidArgsFunction = s.Completion(shell.AppNames)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := s.NameApp(args); err != nil {
			return err
		}
		if flag == nil || *flag == "" {
			return run(c, nil)
		}
		return run(c, []string{*flag})
	}
	return c
}
