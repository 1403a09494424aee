package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
	"slipway/manifest"
)

// sharedResourcesCommand returns the command `slipway rack resources`.
func (s CLI) sharedResourcesCommand() *cobra.Command {
	list := s.OnRack(s.listShared)
	c := s.NewCommand(shell.Command{
		Use: "resources", Short: "Manage databases and caches that apps share", Run: list,
		Long: "List the resources that several apps can share, and the apps that use them.\n\n" +
			"Each shared resource runs as an app of its own. To open its console, or to back\n" +
			"up, export or import its data, use `slipway resources -a NAME`.",
		Example: "  slipway rack resources\n  slipway rack resources create postgres --name main storage=20\n  slipway rack resources link main -a shop --promote",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List shared resources", Long: "List the resources that apps share.",
			Example: "  slipway rack resources list", Run: list}),
		s.createSharedCommand(), s.linkSharedCommand(), s.unlinkSharedCommand(),
		s.proxySharedCommand(), s.deleteSharedCommand(),
		s.NewCommand(shell.Command{
			Use: "info RESOURCE", Names: shell.SharedNames, Short: "Show a shared resource's details",
			Args: shell.Between(1, 1), Run: s.describeShared,
			Long:    "Show a shared resource's image, options and node, and the apps that use it.",
			Example: "  slipway rack resources info main",
		}),
		s.NewCommand(shell.Command{
			Use: "url RESOURCE", Names: shell.SharedNames, Short: "Print the URL of a shared resource",
			Args: shell.Between(1, 1),
			Long: "Print a shared resource's URL, including the password. The URL works from any\n" +
				"app on the rack.",
			Example: "  slipway rack resources url main",
			Run: s.withShared(func(_ context.Context, _ *client.Client, r api.ResourceInfo) error {
				if r.URL == "" {
					return api.Errorf(api.CodeDenied, "resource %s is %s, and you may not see its URL", r.Name, r.Status)
				}
				return s.Println(r.URL)
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "update RESOURCE OPTION=VALUE...", Names: shell.SharedNames,
			Short: "Change a shared resource's options",
			Args:  shell.Between(2, -1), Run: s.updateShared,
			Long: "Change a shared resource's options and redeploy it. The resource restarts and\n" +
				"keeps its data. To reset an option to its default, pass it with an empty value,\n" +
				"as in mem=.",
			Example: "  slipway rack resources update main mem=512\n  slipway rack resources update main mem=",
		}),
		s.NewCommand(shell.Command{
			Use: "types", Short: "List the resource types", Args: shell.Between(0, 0), Run: s.listTypes,
			Long: "List the types of resources that the rack can run.", Example: "  slipway rack resources types",
		}),
		s.NewCommand(shell.Command{
			Use: "options TYPE", Short: "List a resource type's options", Args: shell.Between(1, 1), Run: s.listOptions,
			Long: "List the options of a resource type. You can use them with\n" +
				"`slipway rack resources` and in manifests.",
			Example: "  slipway rack resources options postgres",
		}),
	)
	return c
}

// withShared returns the Run function of a command for one shared resource.
func (s CLI) withShared(
	run func(context.Context, *client.Client, api.ResourceInfo) error,
) func(context.Context, []string) error {
	return s.OnRack(func(ctx context.Context, c shell.Call) error {
		r, err := c.Rack.SharedResource(ctx, api.AppName(c.Args[0]))
		if err != nil {
			return err
		}
		return run(ctx, c.Rack, r)
	})
}

func (s CLI) listShared(ctx context.Context, c shell.Call) error {
	resources, err := c.Rack.SharedResources(ctx)
	if err != nil {
		return err
	}
	return s.Print(resources, func() error {
		var rows [][]string
		for _, r := range resources {
			rows = append(rows, []string{string(r.Name), r.Type, r.Status, r.Node, commas(r.Apps), r.Waiting})
		}
		return s.Table([]string{"RESOURCE", "TYPE", "STATUS", "NODE", "USED BY", ""}, rows)
	})
}

func commas(apps []api.AppName) string {
	names := make([]string, 0, len(apps))
	for _, app := range apps {
		names = append(names, string(app))
	}
	return strings.Join(names, ", ")
}

// options parses arguments of the form OPTION=VALUE.
func options(args []string) (map[string]string, error) {
	out := map[string]string{}
	for _, arg := range args {
		if !dotenv.Set(out, arg) {
			return nil, shell.Usage("%q is not of the form OPTION=VALUE, as in storage=20", arg)
		}
	}
	return out, nil
}

func (s CLI) createSharedCommand() *cobra.Command {
	name, wait := "", true
	var app api.AppName
	var text string
	c := s.NewCommand(shell.Command{
		Use: "create TYPE [OPTION=VALUE...]", Short: "Create a resource that apps can share", Args: shell.Between(1, -1),
		Long: "Create a resource that several apps can share, and wait until it is running.\n" +
			"This also creates an app with the same name. To see the available types, run\n" +
			"`slipway rack resources types`.",
		Example: "  slipway rack resources create postgres --name main storage=20\n  slipway rack resources create redis",
		Check: func(_ context.Context, args []string) (err error) {
			given, err := options(args[1:])
			if err != nil {
				return err
			}
			app = api.AppName(cmp.Or(name, args[0]))
			text, err = manifest.Alone(api.ResourceName(app), args[0], given)
			if err != nil {
				return shell.Usage("%w", err)
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			var b api.BuildInfo
			err := s.Step("Creating "+string(app), func() (_ string, err error) {
				b, err = c.Rack.CreateShared(ctx, app, text)
				return "", err
			})
			if err != nil || !wait {
				return err
			}
			if err := s.awaitShared(ctx, c.Rack, app, b); err != nil {
				if ctx.Err() != nil || shell.IsAbandoned(err) {
					return err
				}
				return fmt.Errorf("%w; to start again, first run: slipway rack resources remove %s", err, app)
			}
			return s.describeShared(ctx, []string{string(app)})
		}),
	})
	c.Flags().StringVarP(&name, "name", "n", "", "name of the resource (default: its type)")
	c.Flags().BoolVarP(&wait, "wait", "w", true, "wait until the resource is running")
	return c
}

// awaitShared follows the build and the deployment of a shared resource.
func (s CLI) awaitShared(ctx context.Context, rack *client.Client, app api.AppName, b api.BuildInfo) error {
	if s.JSON { // standard output gets one document: the resource
		out := s.Out
		s.JSON, s.Out = false, s.Err
		defer func() { s.JSON, s.Out = true, out }()
	}
	b, err := s.followBuild(ctx, rack, app, b)
	if err != nil {
		return err
	}
	return s.WatchDeployment(ctx, rack, app, string(b.Deployment), false)
}

func (s CLI) describeShared(ctx context.Context, args []string) error {
	return s.withShared(func(ctx context.Context, rack *client.Client, r api.ResourceInfo) error {
		var lines []string
		// no release before the first build has ended
		if release, err := rack.Release(ctx, api.AppName(args[0]), ""); err == nil {
			_, given, err := manifest.Lone(release.Manifest)
			if err != nil {
				return err
			}
			for _, name := range slices.Sorted(maps.Keys(given)) {
				lines = append(lines, name+"="+given[name])
			}
		}
		return s.Print(r, func() error {
			return s.PrintFields("Name", string(r.Name), "Type", r.Type, "Status", r.Status, "Waits for", r.Waiting, "Options",
				strings.Join(lines, "\n"), "Image", r.Image,
				"Process", string(r.Process), "Node", r.Node, "URL", r.URL, "Used by", commas(r.Apps),
				"Backup", s.backupLine(r.Backup))
		})
	})(ctx, args)
}

func (s CLI) updateShared(ctx context.Context, args []string) error {
	changes, err := options(args[1:])
	if err != nil {
		return err
	}
	return s.withShared(func(ctx context.Context, rack *client.Client, _ api.ResourceInfo) error {
		app := api.AppName(args[0])
		release, err := rack.Release(ctx, app, "")
		if err != nil {
			return err
		}
		r, given, err := manifest.Lone(release.Manifest)
		if err != nil {
			return err
		}
		maps.Copy(given, changes)
		text, err := manifest.Alone(r.Name, r.Type, given)
		if err != nil {
			return shell.Usage("%w", err)
		}
		var b api.BuildInfo
		err = s.Step("Updating "+string(app), func() (string, error) {
			b, err = rack.ChangeShared(ctx, app, text)
			return "", err
		})
		if err != nil {
			return err
		}
		if err := s.awaitShared(ctx, rack, app, b); err != nil {
			return err
		}
		return s.describeShared(ctx, args)
	})(ctx, args)
}

func (s CLI) linkSharedCommand() *cobra.Command {
	f, as := envFlags{release: new(string)}, ""
	c := s.NewCommand(shell.Command{
		Use: "link RESOURCE", Names: shell.SharedNames, Short: "Give an app the URL of a shared resource",
		Args: shell.Between(1, 1),
		Long: "Add a shared resource's URL to an app's environment variables, as RESOURCE_URL.\n" +
			"This creates a new release. Pass --promote to deploy it right away, or run\n" +
			"`slipway promote` later.\n\n" +
			"A service gets the URL if its manifest lists the variable under `environment`,\n" +
			"or the resource's name under `resources`. In the second case, the rack does not\n" +
			"start a separate resource for the app.",
		Example: "  slipway rack resources link main -a shop --promote\n  slipway rack resources link main -a shop --as database",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			change, err := c.Rack.Link(ctx, api.AppName(c.Args[0]), c.App, as)
			if err != nil {
				return err
			}
			return s.changeEnv(ctx, c, "Setting "+strings.Join(slices.Collect(maps.Keys(change.Set)), ", ")+
				" of "+string(c.App), change, f)
		}),
	})
	f.add(c)
	s.addYesFlag(c)
	c.Flags().StringVar(&as, "as", "", "name the variable NAME_URL instead")
	return c
}

func (s CLI) unlinkSharedCommand() *cobra.Command {
	f := envFlags{release: new(string)}
	c := s.NewCommand(shell.Command{
		Use: "unlink RESOURCE", Names: shell.SharedNames, Short: "Remove the URL of a shared resource from an app",
		Args: shell.Between(1, 1),
		Long: "Remove a shared resource's URL from an app's environment variables, whatever\n" +
			"the variable is called. This creates a new release. Pass --promote to deploy it\n" +
			"right away, or run `slipway promote` later.",
		Example: "  slipway rack resources unlink main -a shop --promote",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			change, err := c.Rack.Unlink(ctx, api.AppName(c.Args[0]), c.App)
			if err != nil {
				return err
			}
			return s.changeEnv(ctx, c, "Unsetting "+strings.Join(change.Unset, ", ")+" of "+string(c.App), change, f)
		}),
	})
	f.add(c)
	s.addYesFlag(c)
	return c
}

func (s CLI) proxySharedCommand() *cobra.Command {
	local := 0
	c := s.NewCommand(shell.Command{
		Use: "proxy RESOURCE", Names: shell.SharedNames, Short: "Forward a local port to a shared resource",
		Args:    shell.Between(1, 1),
		Long:    "Forward a local port to a shared resource, until you press Ctrl-C.",
		Example: "  slipway rack resources proxy main --port 15432",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			r, err := c.Rack.SharedResource(ctx, api.AppName(c.Args[0]))
			if err != nil {
				return err
			}
			if r.Service == "" {
				return api.Errorf(api.CodeUnavailable, "resource %s is %s; see: slipway rack resources info %s",
					r.Name, r.Status, c.Args[0])
			}
			ports := fmt.Sprintf("%d:%s.%s:%d", cmp.Or(local, r.Port), r.Service, c.Args[0], r.Port)
			all, err := s.parseForwards([]string{ports}, false)
			if err != nil {
				return err
			}
			return s.proxy(ctx, c.Rack, all)
		}),
	})
	c.Flags().IntVarP(&local, "port", "p", 0, "local port (default: the resource's port)")
	return c
}

func (s CLI) deleteSharedCommand() *cobra.Command {
	f := deleteFlags{}
	c := s.NewCommand(shell.Command{
		Use: "remove RESOURCE", Names: shell.SharedNames, Short: "Remove a shared resource with its data",
		Args: shell.Between(1, 1),
		Long: "Delete a shared resource and its data. You cannot delete a resource while an\n" +
			"app uses it. If you change your mind, you have a week to restore it with\n" +
			"`slipway apps undelete`.",
		Example: "  slipway rack resources remove main --yes",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			r, err := c.Rack.SharedResource(ctx, api.AppName(c.Args[0]))
			if err != nil {
				return err
			}
			if len(r.Apps) > 0 { // check before asking; the rack checks again
				return api.Errorf(api.CodeConflict,
					"resource %s is used by %s; unlink it first: slipway rack resources unlink %s --promote -a %s", c.Args[0],
					commas(r.Apps), c.Args[0], r.Apps[0])
			}
			return s.deleteApp(ctx, c, api.AppName(c.Args[0]), f)
		}),
	})
	c.Flags().BoolVarP(&f.wait, "wait", "w", true, "wait until the resource is deleted")
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

func (s CLI) listTypes(context.Context, []string) error {
	types := manifest.Types()
	return s.Print(types, func() error {
		var rows [][]string
		for _, t := range types {
			rows = append(rows, []string{t.Name})
		}
		return s.Table([]string{"TYPE"}, rows)
	})
}

func (s CLI) listOptions(_ context.Context, args []string) error {
	t, err := manifest.TypeOf(args[0])
	if err != nil {
		return shell.Usage("%w", err)
	}
	return s.Print(t.Options, func() error {
		var rows [][]string
		for _, o := range t.Options {
			rows = append(rows, []string{o.Name, o.Default, o.Description})
		}
		return s.Table([]string{"OPTION", "DEFAULT", "MEANING"}, rows)
	})
}
