package commands

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) renameAppCommand() *cobra.Command {
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "rename NAME NEW", Names: shell.AppNames, Short: "Rename an app", Args: shell.Between(2, 2),
		Long: "Rename an app. The rack stops the app, renames it, and starts it again. The app\n" +
			"keeps its data, backups, releases, custom domains, git repository and tokens.\n" +
			"Its logs and metrics start from scratch.\n\n" +
			"The app's addresses under the rack's domain change, and the old addresses\n" +
			"become available to other apps.\n\n" +
			"If a build, deployment or backup is in progress, the app keeps running until it\n" +
			"finishes. The rename continues even if you press Ctrl-C.",
		Example: "  slipway apps rename shop store",
		Loss: func(_ context.Context, args []string) (string, error) {
			return "App " + args[0] + " is down until it has started again, and its old addresses no longer answer.", nil
		},
		Run: func(ctx context.Context, args []string) error {
			return s.withApp(func(ctx context.Context, rack *client.Client, app api.AppName) error {
				return s.renameApp(ctx, rack, app, api.AppName(args[1]), c.Flag("yes").Value.String() == "true")
			})(ctx, args[:1])
		},
	})
	return c
}

func (s CLI) renameApp(ctx context.Context, rack *client.Client, app, to api.AppName, yes bool) error {
	before, err := rack.App(ctx, app)
	if err != nil {
		return err
	}
	var info api.AppInfo
	title := "Renaming " + string(app) + " to " + shell.OneLine(string(to))
	err = s.LongStep(title, func(line *shell.Activity) (string, error) {
		err := s.withStopConsent(ctx, yes, func(ctx context.Context) error {
			_, err := rack.RenameApp(ctx, app, to)
			return err
		})
		if err != nil {
			return "", err
		}
		if err := s.awaitRenameTurn(ctx, rack, app, line); err != nil {
			return "", err
		}
		work := stoppingWork(rack, app, "renaming")
		return "", s.Await(ctx, work, 250*time.Millisecond, func() (done bool, err error) {
			if info, err = rack.App(ctx, app); api.CodeOf(err) == api.CodeNotFound || api.CodeOf(err) == api.CodeDenied ||
				err == nil && !info.Created.Equal(before.Created) {
				info, err = rack.App(ctx, to)
			}
			return err == nil && info.Status != "renaming", err
		})
	})
	switch {
	case err != nil:
		return err
	case info.Name != to:
		return notRenamed(ctx, rack, app)
	case before.Status == "stopped" || before.Release == "":
		return s.Print(info, shell.Nothing)
	}
	if info.Status == "stopped" {
		return api.Errorf(api.CodeConflict, "the app is called %s now, but has not started; try: slipway apps start %[1]s", to)
	}
	return s.WatchDeployment(ctx, rack, to, string(info.Deployment), false)
}

// awaitRenameTurn shows what a rename waits for, until it begins to stop the app.
func (s CLI) awaitRenameTurn(ctx context.Context, rack *client.Client, app api.AppName, line *shell.Activity) error {
	open, _ := rack.Operations(ctx, app, false) // the app may have its new name already
	for _, op := range open {
		if op.Kind == api.OpRename {
			return s.followOperation(ctx, rack, &op, line, func() bool { return op.Step > 1 })
		}
	}
	return nil
}

// notRenamed returns why the rack has given a rename up.
func notRenamed(ctx context.Context, rack *client.Client, app api.AppName) error {
	why := "see: slipway events -a " + string(app)
	_ = rack.Events(ctx, client.EventQuery{App: app, Past: true, Last: 20}, func(e api.Event) error { // only the words
		if e.Type == "app.not-renamed" {
			why = shell.OneLine(e.Message)
		}
		return nil
	})
	return api.Errorf(api.CodeConflict, "app %s keeps its name: %s", app, why)
}
