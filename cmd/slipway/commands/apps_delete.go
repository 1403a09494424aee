package commands

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// deleteFlags has the flags for deleting an app.
type deleteFlags struct{ wait, yes bool }

func (s CLI) deleteAppCommand() *cobra.Command {
	f := deleteFlags{}
	c := s.NewCommand(shell.Command{
		Use: "remove NAME", Names: shell.AppNames, Short: "Remove an app with its volumes, builds and releases",
		Long: "Stop an app and delete everything that belongs to it. The command lists any\n" +
			"volumes that will be deleted and, on a terminal, asks for confirmation. A\n" +
			"locked app cannot be deleted.\n\n" +
			"If you change your mind, `slipway apps undelete` restores the app with its data\n" +
			"for a week, or for as long as its backups are kept if that is longer.",
		Example: "  slipway apps remove hello\n  slipway apps remove hello --yes", Args: shell.Between(1, 1),
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.deleteApp(ctx, c, api.AppName(c.Args[0]), f)
		}),
	})
	c.Flags().BoolVarP(&f.wait, "wait", "w", true, "wait until the app is deleted")
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

func (s CLI) undeleteAppCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "undelete [ID]", Short: "Restore a deleted app with its data",
		Long: "Restore a deleted app with its volumes, releases and environment variables, and\n" +
			"deploy the release that was active. Without an argument, the command lists the\n" +
			"apps that you can restore, and until when.\n\n" +
			"Pass the app's name, or its ID if several deleted apps had the same name. If\n" +
			"another app has taken over one of its domains in the meantime, that app keeps\n" +
			"the domain.",
		Example: "  slipway apps undelete\n  slipway apps undelete hello", Args: shell.Between(0, 1),
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			if len(c.Args) == 0 {
				return s.listDeleted(ctx, c)
			}
			return s.undeleteApp(ctx, c, c.Args[0])
		}),
	})
}

func (s CLI) appVolumesCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "volumes [NAME]", Names: shell.AppNames, Short: "List an app's volumes and their sizes",
		Example: "  slipway volumes sizes hello",
		Long:    "List an app's volumes, with the node, size on disk and creation time of each.",
		Args:    shell.Between(0, 1),
		Run: s.withApp(func(ctx context.Context, rack *client.Client, app api.AppName) error {
			volumes, err := rack.Volumes(ctx, app)
			if err != nil {
				return err
			}
			return s.Print(volumes, func() error { return s.volumeTable(volumes) })
		}),
	})
}

func (s CLI) volumeTable(volumes []api.VolumeInfo) error {
	var rows [][]string
	for _, v := range volumes {
		rows = append(rows, []string{string(v.Service), v.Name, v.Node, s.sizeOf(v), s.Ago(v.Created)})
	}
	return s.Table([]string{"SERVICE", "VOLUME", "NODE", "SIZE", "CREATED"}, rows)
}

// sizeOf returns the size of a volume, or why it is unknown.
func (s CLI) sizeOf(v api.VolumeInfo) string {
	if v.Problem != "" {
		return shell.OneLine(v.Problem)
	}
	return v.Size.String()
}

// goneEvery is the polling interval while an app is being deleted.
const goneEvery = 300 * time.Millisecond

// deleteApp deletes an app after confirmation, and can wait until it is gone.
func (s CLI) deleteApp(ctx context.Context, c shell.Call, app api.AppName, f deleteFlags) error {
	if err := s.confirmDeletion(ctx, c.Rack, app, f.yes); err != nil {
		return err
	}
	err := s.Step("Deleting "+string(app), func() (string, error) {
		if err := c.Rack.DeleteApp(ctx, app); err != nil || !f.wait {
			return "", err
		}
		return "", s.awaitGone(ctx, c.Rack, app)
	})
	if err != nil {
		return err
	}
	if f.wait {
		s.printUndeleteHint(ctx, c.Rack, app)
		s.printRemains(ctx, c.Rack, app)
	} else {
		fmt.Fprintln(s.Err, "To see whether and until when you can restore it: slipway apps undelete")
	}
	return s.Print(map[string]any{"name": app, "deleted": true}, shell.Nothing)
}

// confirmDeletion prints which volumes are deleted with an app, and asks for confirmation on a terminal. Scripts are
// not asked, because existing ones could not answer, and a deleted app can be restored.
func (s CLI) confirmDeletion(ctx context.Context, rack *client.Client, app api.AppName, yes bool) error {
	volumes, err := rack.Volumes(ctx, app)
	if err != nil || len(volumes) == 0 { // the deletion reports errors
		if yes || !s.Attended() || api.CodeOf(err) == api.CodeNotFound {
			return nil
		}
		return s.Confirm(ctx, fmt.Sprintf("Delete %s with its releases and variables?", app))
	}
	for _, v := range volumes {
		made := ""
		if !v.Created.IsZero() {
			made = ", created " + s.Ago(v.Created)
		}
		fmt.Fprintf(s.Err, "This also deletes volume %s of %s on %s: %s%s\n", shell.OneLine(v.Name), v.Service,
			shell.OneLine(v.Node), s.sizeOf(v), made)
	}
	if yes || shell.Terminal(s.In) == nil {
		return nil
	}
	return s.Confirm(ctx, fmt.Sprintf("Delete %s with its volumes?", app))
}

// awaitGone waits until an app no longer exists.
func (s CLI) awaitGone(ctx context.Context, rack *client.Client, app api.AppName) error {
	work := stoppingWork(rack, app, "removal")
	return s.Await(ctx, work, goneEvery, func() (bool, error) {
		_, err := rack.App(ctx, app)
		if api.CodeOf(err) == api.CodeNotFound {
			return true, nil
		}
		return false, err
	})
}

// printUndeleteHint prints how to restore a deleted app, if that is possible.
func (s CLI) printUndeleteHint(ctx context.Context, rack *client.Client, app api.AppName) {
	deleted, err := rack.DeletedApps(ctx)
	if err != nil {
		return // the app is deleted anyway
	}
	last := api.DeletedApp{}
	for _, d := range deleted {
		if d.Name == app && d.Deleted.After(last.Deleted) {
			last = d
		}
	}
	if days := int(last.Until.Sub(last.Deleted) / (24 * time.Hour)); days > 0 {
		fmt.Fprintf(s.Err, "You can restore it for %s: slipway apps undelete %s\n", shell.Count(days, "day"), last.ID)
	}
}

// printRemains prints what a deleted app leaves at AWS, which deletes nothing by itself.
func (s CLI) printRemains(ctx context.Context, rack *client.Client, app api.AppName) {
	left, err := rack.Resources(ctx, app)
	if err != nil || len(left) == 0 {
		return // usually there is nothing, which is an error
	}
	fmt.Fprintf(s.Err, "AWS keeps what it holds for %s, and bills it. To see and delete it: slipway resources -a %[1]s\n", app)
}

func (s CLI) listDeleted(ctx context.Context, c shell.Call) error {
	deleted, err := c.Rack.DeletedApps(ctx)
	if err != nil {
		return err
	}
	return s.Print(deleted, func() error {
		var rows [][]string
		for _, d := range deleted {
			rows = append(rows, []string{d.ID, string(d.Name), s.Ago(d.Deleted), d.Until.Local().Format(time.DateTime)})
		}
		return s.Table([]string{"ID", "APP", "DELETED", "UNTIL"}, rows)
	})
}

func (s CLI) undeleteApp(ctx context.Context, c shell.Call, id string) error {
	var info api.AppInfo
	err := s.Step("Restoring "+shell.OneLine(id), func() (_ string, err error) {
		info, err = c.Rack.UndeleteApp(ctx, id)
		return "", err
	})
	if err != nil {
		return err
	}
	app := info.Name
	domains, err := c.Rack.Domains(ctx, app)
	if err != nil {
		return err
	}
	for _, d := range domains {
		if d.App != app && d.App != "" {
			fmt.Fprintf(s.Err, "WARNING: %s now belongs to app %s; to get it back: slipway domains move %s %s\n", d.Host, d.App,
				d.Host, app)
		}
	}
	return s.waitForApp(ctx, c.Rack, app)
}
