package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/cmd/slipway/shell"
)

func (s CLI) resourcesCommand() *cobra.Command {
	list := s.OnApp(s.listResources)
	c := s.NewCommand(shell.Command{
		Use: "resources", Short: "Manage an app's databases and caches", Run: list,
		Long: "List the app's resources, such as databases and caches, with the status and\n" +
			"node of each. The list includes detached resources, which are no longer in the\n" +
			"manifest but still have data. To add a resource, run `slipway resources add`.\n" +
			"To back up and restore databases, use `slipway backups`.\n\n" +
			resourceTypesHelp(),
		Example: "  slipway resources -a shop\n  slipway resources export database -f shop.sql",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List resources",
			Long: "List the app's resources, such as databases and caches, with the status and\n" +
				"node of each.",
			Example: "  slipway resources list", Run: list,
		}),
		s.NewCommand(shell.Command{
			Use: "info RESOURCE", Short: "Show a resource's details", Args: shell.Between(1, 1),
			Long: "Show a resource's image and node, its disk, memory and connection usage, and\n" +
				"the result of its last backup. If the resource is not running, you also see\n" +
				"why.",
			Example: "  slipway resources info database",
			Run:     s.withResource(s.describeResource),
		}),
		s.NewCommand(shell.Command{
			Use: "url RESOURCE", Short: "Print a resource's connection URL", Args: shell.Between(1, 1),
			Long: "Print the URL that services use to connect to a resource, including the\n" +
				"password. The URL only works inside the rack. To connect from your own machine,\n" +
				"use `slipway resources proxy`.",
			Example: "  slipway resources url database",
			Run: s.withResource(func(_ context.Context, _ *client.Client, _ api.AppName, r api.ResourceInfo) error {
				if r.URL == "" {
					return api.Errorf(api.CodeDenied, "resource %s is %s, and you may not see its URL", r.Name, r.Status)
				}
				return s.Println(r.URL)
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "console RESOURCE", Short: "Open a database console", Args: shell.Between(1, 1),
			Long: "Open an interactive session with a database or cache, using its own client:\n" +
				"psql, mysql, mongosh or redis-cli.\n\n" +
				"If you pipe in statements, the command stops at the first error and exits with 1.\n" +
				"The statements before the error have already run.",
			Example: "  slipway resources console database\n  slipway resources console database < fix.sql",
			Run:     s.withResource(s.enterResource),
		}),
		s.addResourceCommand(), s.topResourceCommand(),
		s.exportResourceCommand(), s.importResourceCommand(), s.copyResourceCommand(), s.moveResourceCommand(),
		s.proxyResourceCommand(), s.failoverCommand(), s.upgradeResourceCommand(), s.passwordCommand(),
		s.deleteResourceCommand(),
	)
	c.AddCommand(s.databaseBackupAliases()...)
	return c
}

func (s CLI) listResources(ctx context.Context, c shell.Call) error {
	resources, err := c.Rack.Resources(ctx, c.App)
	if err != nil {
		return err
	}
	return s.Print(resources, func() error {
		var rows [][]string
		for _, r := range resources {
			rows = append(rows, []string{string(r.Name), r.Type, resourceStatus(&r), nodeOf(&r),
				shell.OneLine(cmp.Or(r.Waiting, r.Problem))})
		}
		return s.Table([]string{"RESOURCE", "TYPE", "STATUS", "NODE", "WAITS FOR"}, rows)
	})
}

// resourceStatus returns the status of a resource, with the variable that hides it.
func resourceStatus(r *api.ResourceInfo) string {
	if r.HiddenBy == "" {
		return r.Status
	}
	return r.Status + ", hidden by " + r.HiddenBy
}

// nodeOf returns where a resource runs.
func nodeOf(r *api.ResourceInfo) string {
	if r.Place == api.PlaceAWS {
		return "at AWS"
	}
	return r.Node
}

// withResource returns the Run function of a command for one resource.
func (s CLI) withResource(
	run func(context.Context, *client.Client, api.AppName, api.ResourceInfo) error,
) func(context.Context, []string) error {
	return s.OnApp(func(ctx context.Context, c shell.Call) error {
		r, err := c.Rack.Resource(ctx, c.App, api.ResourceName(c.Args[0]))
		if err != nil {
			return err
		}
		return run(ctx, c.Rack, c.App, r)
	})
}

func (s CLI) describeResource(
	ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo,
) (err error) {
	if r.Usage, err = rack.Usage(ctx, app, r); err != nil {
		return err
	}
	if r.Archive, err = describeArchive(ctx, rack, app, &r); err != nil {
		return err
	}
	return s.Print(r, func() error {
		return s.PrintFields(append([]string{"Name", string(r.Name), "Type", r.Type, "In the manifest", r.Written,
			"Place", string(r.Place), "Status", resourceStatus(&r), "Problem", r.Problem,
			"Waits for", r.Waiting, "Image", r.Image, "Version", r.Version,
			"Name at AWS", r.AWS, "Process", string(r.Process), "Node", r.Node, "URL", r.URL,
			"Password", s.passwordLine(r.Password), "Killed", r.Killed, "Backup", s.backupLine(r.Backup)},
			slices.Concat(s.archiveLines(r.Archive), copiesLines(r), usageLines(r.Usage))...)...)
	})
}

// usageLines formats what a resource uses, as names and values.
func usageLines(u *api.ResourceUsage) []string {
	if u == nil {
		return nil
	}
	part := func(n, of api.Bytes, word string) string {
		switch {
		case n == 0:
			return ""
		case of == 0:
			return n.String()
		}
		return fmt.Sprintf("%s of %s%s", n, of, word)
	}
	connections := ""
	if u.ConnectionsMax > 0 {
		connections = fmt.Sprintf("%d of %d", u.Connections, u.ConnectionsMax)
	}
	disk := part(u.Disk, u.DiskReserved, " reserved, without a limit")
	if u.DiskLimit > 0 {
		disk = part(u.Disk, u.DiskLimit, ", which is a limit")
	}
	memory := part(u.Memory, u.MemoryMax, "")
	lines := []string{"Disk", disk}
	if u.DataMemory != nil {
		lines = append(lines, "Memory", u.DataMemory.String(), "Container", memory)
	} else {
		lines = append(lines, "Memory", memory)
	}
	for _, pooler := range u.Poolers {
		lines = append(lines, "Pooler", pooler.String())
	}
	return append(lines, "Connections", connections, "Not known", u.Problem)
}

func (s CLI) enterResource(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
	if r.Process == "" && r.Client == "" || len(r.Console) == 0 {
		return api.Errorf(api.CodeUnavailable, "resource %s is %s and has no console; see: slipway resources info %s -a %s",
			r.Name, r.Status, r.Name, app)
	}
	c := s.Console()
	return s.AttachStreams(ctx, c, func(ctx context.Context, streams client.Streams) (int, error) {
		code, err := rack.Exec(ctx, app,
			client.Exec{Process: r.Process, Service: r.Client, Command: r.Console, TTY: c.TTY, Size: c.Size}, streams)
		if !c.TTY { // psql has 3 for an error in its input, and the other clients have 1
			code = min(code, 1)
		}
		return code, err
	})
}

func (s CLI) exportResourceCommand() *cobra.Command {
	file := ""
	c := s.NewCommand(shell.Command{
		Use: "export RESOURCE", Short: "Export a database to a file", Args: shell.Between(1, 1),
		Long: "Dump a database to a file or to standard output. The format is SQL for\n" +
			"postgres, mysql and mariadb, RDB for redis and valkey, a mongodump archive for\n" +
			"mongodb, and mbox for a mailbox.\n\n" +
			"If the export fails, no partial file is left behind.",
		Example: "  slipway resources export database -f shop.sql\n  slipway resources export database > shop.sql",
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to write (default: standard output)")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.CheckOutput(file); err != nil {
			return err
		}
		return s.withResource(func(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			note := make(chan string, 1)
			go func() { note <- othersNote(ctx, rack, app, r.Name) }() // ends with ctx at the latest
			write := func(w io.Writer) error { return s.exportData(ctx, rack, app, &r, w) }
			if err := s.WriteOutput(file, write, map[string]any{"resource": r.Name}); err != nil {
				return err
			}
			fmt.Fprint(s.Err, <-note)
			return nil
		})(cmd.Context(), args)
	}
	return c
}

func (s CLI) proxyResourceCommand() *cobra.Command {
	local := 0
	c := s.NewCommand(shell.Command{
		Use: "proxy RESOURCE", Short: "Forward a local port to a resource", Args: shell.Between(1, 1),
		Long: "Forward a local port to a resource, so that you can connect with tools on your\n" +
			"own machine. Run `slipway resources url` to get the user name and password.\n" +
			"Press Ctrl-C to stop.",
		Example: "  slipway resources proxy database\n  slipway resources proxy database --port 15432",
		Run: s.withResource(func(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
			service := cmp.Or(r.Service, r.Client)
			if service == "" {
				return api.Errorf(api.CodeInvalid,
					"resource %s is %s, and the rack cannot connect to it; see: slipway resources url %s -a %s", r.Name, r.Status, r.Name, app)
			}
			listen := local
			if listen == 0 {
				listen = r.Port
			}
			all, err := s.parseForwards([]string{fmt.Sprintf("%d:%s.%s:%d", listen, service, app, r.Port)}, false)
			if err != nil {
				return err
			}
			return s.proxy(ctx, rack, all)
		}),
	})
	c.Flags().IntVarP(&local, "port", "p", 0, "local port (default: the resource's port)")
	return c
}

func (s CLI) deleteResourceCommand() *cobra.Command {
	yes, noSnapshot := false, false
	c := s.NewCommand(shell.Command{
		Use: "remove RESOURCE", Short: "Remove a detached resource and its data",
		Args: shell.Between(1, 1),
		Long: "Permanently delete the data of a detached resource: one that you have already\n" +
			"removed from the manifest. This cannot be undone.",
		Example: "  slipway resources remove database\n  slipway resources remove database --yes",
		Run: s.withResource(func(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
			if (asksFirst(r, shell.Terminal(s.In) != nil) || noSnapshot) && !yes {
				if shell.Terminal(s.In) == nil {
					return shell.Usage("you cannot undo deleting the data of resource %s; to confirm, add --yes", r.Name)
				}
				if err := s.Confirm(ctx, fmt.Sprintf("Delete the data of %s of %s for good?", r.Name, app)); err != nil {
					return err
				}
			}
			if err := s.Step("Deleting the data of "+string(r.Name), func() (string, error) {
				if noSnapshot {
					return "", rack.DeleteWithoutSnapshot(ctx, app, r.Name)
				}
				if r.Type == "efs" && r.AWS != "" && r.Status != "lost" {
					return "its files stay at AWS for two more days", rack.DeleteResource(ctx, app, r.Name)
				}
				return "", rack.DeleteResource(ctx, app, r.Name)
			}); err != nil {
				return err
			}
			return s.Print(map[string]any{"name": r.Name, "deleted": true}, shell.Nothing)
		}),
	})
	c.Flags().BoolVar(&noSnapshot, "no-snapshot", false, "on AWS, take no final snapshot, and delete a file system now")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// asksFirst reports whether removing a resource needs a yes. Scripts have never needed one for a resource that the rack
// itself is creating at AWS.
func asksFirst(r api.ResourceInfo, terminal bool) bool {
	if r.AWS == "" || r.Status == "detached" {
		return r.Status == "detached"
	}
	return r.Status != "lost" && r.Status != "deleting" && (terminal || !strings.HasPrefix(r.AWS, managed.Prefix))
}
