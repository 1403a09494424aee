package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) appsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "apps", Short: "List and manage apps", Example: "  slipway apps\n  slipway apps create hello",
		Long: "List the apps on the rack. Use the subcommands to create, inspect, stop and\n" +
			"remove apps.",
		Run: s.OnRack(s.listApps),
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List apps", Long: "List the apps on the rack.", Example: "  slipway apps list",
			Run: s.OnRack(s.listApps),
		}),
		s.createAppCommand(), s.moveAppCommand(),
		s.NewCommand(shell.Command{
			Use: "info [NAME]", Names: shell.AppNames, Short: "Show an app's details",
			Long:    "Show an app's details, such as its status and its active release.",
			Example: "  slipway apps info hello", Args: shell.Between(0, 1),
			Run: s.withApp(s.appInfo),
		}),
		s.deleteAppCommand(), s.undeleteAppCommand(),
		shell.SameAs("volumes sizes", s.appVolumesCommand()),
		s.stopAppCommand(), s.startAppCommand(), s.renameAppCommand(),
		s.NewCommand(shell.Command{
			Use: "cancel [NAME]", Names: shell.AppNames, Short: "Cancel the deployment in progress",
			Example: "  slipway apps cancel hello",
			Long: "Cancel the deployment that is in progress, and roll back to the previous\n" +
				"release. If the app is still being built, the build is cancelled instead.",
			Args: shell.Between(0, 1),
			Run:  s.withApp(s.cancelDeployment),
		}),
		s.NewCommand(shell.Command{
			Use: "wait [NAME]", Names: shell.AppNames, Short: "Wait for the current build and deployment to finish",
			Example: "  slipway apps wait hello",
			Long: "Follow the build and deployment that are in progress, and exit with the same\n" +
				"code as `slipway deploy` would. If nothing is in progress, the command exits\n" +
				"immediately, unless none of the rack's nodes is up. It then waits for a node,\n" +
				"and exits with code 3 if none returns.",
			Args: shell.Between(0, 1),
			Run:  s.withApp(s.waitForApp),
		}),
		s.lockCommand(),
		s.NewCommand(shell.Command{
			Use: "unlock [NAME]", Names: shell.AppNames, Short: "Allow an app to be deleted",
			Example: "  slipway apps unlock hello",
			Long: "Remove the lock that `slipway apps lock` set, so that the app can be deleted\n" +
				"again.",
			Args: shell.Between(0, 1),
			Run:  s.withApp(s.lockApp(false)),
		}),
		s.pauseAppCommand(), s.resumeAppCommand(),
		s.exportAppCommand(), s.importAppCommand(),
	)
	c.AddCommand(s.cloneCommand(), s.setAppCommand(), s.appPasswordCommand())
	c.AddCommand(s.appBackupAliases()...)
	return c
}

// withApp returns the Run function of a command for one app, which can be named by the argument.
func (s CLI) withApp(
	do func(context.Context, *client.Client, api.AppName) error,
) func(context.Context, []string) error {
	return s.OnNamedApp(func(ctx context.Context, c shell.Call) error { return do(ctx, c.Rack, c.App) })
}

func (s CLI) listApps(ctx context.Context, c shell.Call) error {
	apps, err := c.Rack.Apps(ctx)
	if err != nil {
		return err
	}
	return s.Print(apps, func() error {
		var rows [][]string
		head := []string{"APP", "STATUS", "RELEASE"}
		if slices.ContainsFunc(apps, func(a api.AppInfo) bool { return a.Team != "" }) {
			head = append(head, "TEAM")
		}
		for _, a := range apps {
			status := statusText(&a)
			if paused := s.pausesText(a.Pauses); paused != "" {
				status += ", " + paused
			}
			if end := s.Until(a.Expires); end != "" {
				status += ", " + end
			}
			row := []string{string(a.Name), status, s.releaseName(a.Release, a.ReleaseNumber), string(a.Team)}
			rows = append(rows, row[:len(head)])
		}
		return s.Table(head, rows)
	})
}

// statusText returns the status of an app, with its troubles.
func statusText(a *api.AppInfo) string {
	if a.Troubles.IsZero() {
		return a.Status
	}
	return a.Status + ", " + strings.Join(a.Troubles.All(), ", ")
}

// downText returns the status of an app, with the services that are down.
func downText(a *api.AppInfo) string {
	text := a.Status
	for _, service := range a.Down.All() {
		text += ", " + service + " is down"
	}
	return text
}

func (s CLI) createApp(ctx context.Context, rack *client.Client, app api.AppName, team api.TeamName) error {
	var info api.AppInfo
	err := s.Step("Creating "+string(app), func() (string, error) {
		var err error
		info, err = rack.CreateTeamApp(ctx, app, team)
		if info.Team != "" {
			return "team " + string(info.Team), err
		}
		return "", err
	})
	if err != nil {
		return err
	}
	return s.Print(info, shell.Nothing)
}

func (s CLI) appInfo(ctx context.Context, rack *client.Client, app api.AppName) error {
	info, err := rack.App(ctx, app)
	if err != nil {
		return err
	}
	if kept, err := rack.LogsKept(ctx, app); err == nil { // without it, the rest is still useful
		info.Logs = &kept
	}
	return s.Print(info, func() error {
		locked := "false"
		if info.Locked {
			locked = "true"
		}
		return s.PrintFields("Name", string(info.Name), "Team", string(info.Team), "Status", downText(&info),
			"Troubles", strings.Join(info.Troubles.All(), ", "), "Locked", locked,
			"Release", string(info.Release),
			"Deployment", string(info.Deployment), "Created", s.Ago(info.Created),
			"Clone of", string(info.Origin), "Exists", s.Until(info.Expires), "Paused", s.pausesText(info.Pauses),
			"Closed", closedText(&info), "Logs", s.keptText(info.Logs))
	})
}

// keptText describes what nodes keep of the logs of an app.
func (s CLI) keptText(k *api.LogsKept) string {
	if k == nil {
		return ""
	}
	text := k.Size.String()
	if !k.Since.IsZero() {
		text += ", the oldest log line is from " + s.Ago(k.Since)
	}
	if p := k.Policy; p != nil && p.Days > 0 {
		text += fmt.Sprintf("; kept for %s, up to %s on each node", shell.Count(p.Days, "day"), p.Size)
	} else if p != nil {
		text += fmt.Sprintf("; kept up to %s on each node", p.Size)
	}
	if len(k.Missing) > 0 {
		text += fmt.Sprintf(" (without %s that did not answer)", shell.Count(len(k.Missing), "node"))
	}
	return text
}

func (s CLI) cancelDeployment(ctx context.Context, rack *client.Client, app api.AppName) error {
	var d api.Deployment
	err := s.Step("Cancelling deployment of "+string(app), func() (string, error) {
		var err error
		d, err = rack.CancelDeployment(ctx, app)
		return cmp.Or(string(d.ID), d.Cause), err
	})
	if err != nil {
		return err
	}
	return s.Print(d, shell.Nothing)
}

// waitForApp follows the build or deployment in progress. If there is none, it prints the status of the app.
func (s CLI) waitForApp(ctx context.Context, rack *client.Client, app api.AppName) error {
	builds, err := rack.Builds(ctx, app)
	if err != nil {
		return err
	}
	for _, b := range builds {
		if b.Promote && !b.Status.Ended() {
			return s.attachDeployment(ctx, rack, app, PromoteFlags{Wait: true})
		}
	}
	if found, err := s.attachRebuild(ctx, rack, app, PromoteFlags{Wait: true}); found || err != nil {
		return err
	}
	var info api.AppInfo
	work := &shell.Work{What: "app " + string(app), Then: "see: slipway status"}
	err = s.Await(ctx, work, time.Second, func() (done bool, err error) {
		info, err = rack.App(ctx, app)
		return err == nil && (info.Status != "running" || info.Release == "" || !allNodesAway(ctx, rack)), err
	})
	if err != nil {
		return err
	}
	if info.Status != "updating" && info.Status != "rolling-back" {
		return s.Print(info, func() error { return s.Println(fmt.Sprintf("%s is %s", app, statusText(&info))) })
	}
	return s.WatchDeployment(ctx, rack, app, "", false)
}

// allNodesAway reports whether the rack has nodes, and none of them responds.
func allNodesAway(ctx context.Context, rack *client.Client) bool {
	nodes, _ := rack.Nodes(ctx) // the caller may not be allowed to see them
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Status == api.NodeReady })
}

func (s CLI) lockCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "lock [NAME]", Names: shell.AppNames, Short: "Protect an app from being deleted",
		Example: "  slipway apps lock hello", Args: shell.Between(0, 1),
		Long: "Protect an app from being deleted until you run `slipway apps unlock`.",
		Run:  s.withApp(s.lockApp(true)),
	})
	c.Flags().Bool("data", false, "has no effect: every app refuses destructive deployments that nobody has confirmed")
	c.Flags().Lookup("data").Hidden = true
	return c
}

func (s CLI) lockApp(locked bool) func(context.Context, *client.Client, api.AppName) error {
	what := "Unlocking "
	if locked {
		what = "Locking "
	}
	return func(ctx context.Context, rack *client.Client, app api.AppName) error {
		err := s.Step(what+string(app), func() (string, error) { return "", rack.LockApp(ctx, app, locked) })
		if err != nil || !s.JSON {
			return err
		}
		info, err := rack.App(ctx, app)
		if err != nil {
			return err
		}
		return s.PrintJSON(info)
	}
}
