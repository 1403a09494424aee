package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) buildsCommand() *cobra.Command {
	limit := 0
	list := s.OnApp(func(ctx context.Context, c shell.Call) error { return s.listBuilds(ctx, c, limit) })
	c := s.NewCommand(shell.Command{
		Use: "builds", Short: "List builds, or build and test without deploying",
		Example: "  slipway builds\n  slipway builds logs BABCDEFGHIJ",
		Long: "List the app's builds, newest first, with the status and duration of each and\n" +
			"the release that it created. To read a build log, run `slipway builds logs`.",
		Run: list,
	})
	c.PersistentFlags().IntVarP(&limit, "limit", "l", 20, "maximum number to list; 0 lists all")
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List builds", Long: "List the app's builds, newest first.",
			Example: "  slipway builds list", Run: list}),
		s.NewCommand(shell.Command{
			Use: "info [BUILD]", Names: shell.BuildNames, Short: "Show a build's details",
			Long: "Show a build's details, including Slipway's notes on what it detected and what\n" +
				"you should check. The default is the newest build.",
			Example: "  slipway builds info BABCDEFGHIJ", Args: shell.Between(0, 1),
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				return s.buildInfo(ctx, c, shell.First(c.Args))
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "logs [BUILD]", Names: shell.BuildNames, Short: "Print a build log", Example: "  slipway builds logs",
			Long: "Print a build's log. If the build is still running, the command follows the log\n" +
				"until the build finishes. The default is the newest build.",
			Args: shell.Between(0, 1),
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				return s.buildLogs(ctx, c, shell.First(c.Args))
			}),
		}),
		s.exportBuildCommand(), s.importBuildCommand(),
	)
	return c
}

func (s CLI) listBuilds(ctx context.Context, c shell.Call, limit int) error {
	builds, err := c.Rack.Builds(ctx, c.App)
	if err != nil {
		return err
	}
	builds = shell.Newest(builds, limit)
	return s.Print(builds, func() error {
		var rows [][]string
		for _, b := range builds {
			rows = append(rows, []string{
				string(b.ID), buildStatus(b), string(b.Release), s.Ago(b.Started), shell.Elapsed(b.Started, b.Ended), b.Description,
			})
		}
		if err := s.Table([]string{"ID", "STATUS", "RELEASE", "STARTED", "ELAPSED", "DESCRIPTION"}, rows); err != nil {
			return err
		}
		for _, b := range builds {
			if b.Waiting == "" {
				continue
			}
			if err := s.Println(shell.Clean(fmt.Sprintf("%s waits for a node: %s", b.ID, b.Waiting))); err != nil {
				return err
			}
		}
		return nil
	})
}

// buildStatus describes the status of a build in a few words.
func buildStatus(b api.BuildInfo) string {
	if b.Waiting != "" {
		return "waiting"
	}
	return string(b.Status)
}

func (s CLI) buildInfo(ctx context.Context, c shell.Call, id string) error {
	b, err := c.Rack.Build(ctx, c.App, id)
	if err != nil {
		return err
	}
	return s.Print(b, func() error {
		fields := []string{"Id", string(b.ID), "Status", buildStatus(b), "Waiting", b.Waiting, "Release", string(b.Release),
			"Description", b.Description,
			"Author", b.Author, "Commit", b.GitSHA, "Started", s.Ago(b.Started), "Elapsed", shell.Elapsed(b.Started, b.Ended),
			"Process", string(b.Process), "Failure", b.Failure}
		for _, note := range b.Notes {
			fields = append(fields, "Note", note)
		}
		return s.PrintFields(fields...)
	})
}

func (s CLI) buildLogs(ctx context.Context, c shell.Call, id string) error {
	b, err := c.Rack.Build(ctx, c.App, id)
	if err != nil {
		return err
	}
	show := func(lines []api.LogLine) error {
		for _, l := range lines {
			if s.JSON {
				if err := s.PrintJSONLine(l); err != nil {
					return err
				}
				continue
			}
			if err := s.Println(shell.Clean(l.Text)); err != nil {
				return err
			}
		}
		return nil
	}
	return s.Follow(ctx, buildWork(c.App, &b), func(ctx context.Context) error {
		return c.Rack.WatchBuild(ctx, c.App, b.ID, !b.Status.Ended(), show)
	})
}
