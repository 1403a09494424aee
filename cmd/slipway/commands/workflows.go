package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) workflowsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "workflows", Short: "List and run pipelines", Run: s.OnRack(s.listWorkflows),
		Long: "List the pipelines that promote builds from one app to another, and the apps'\n" +
			"git connections.",
		Example: "  slipway pipeline workflows\n  slipway pipeline workflows run production",
	})
	p, branch := PromoteFlags{}, ""
	run := s.NewCommand(shell.Command{
		Use: "run ID", Short: "Run a pipeline", Args: shell.Between(1, 1),
		Example: "  slipway pipeline workflows run production",
		Long: "Run a pipeline, which does the same as `slipway promote --from APP`. For a git\n" +
			"connection, the command starts deploying a branch. Use `slipway git runs` to\n" +
			"check its progress.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			w, err := c.Rack.FindWorkflow(ctx, c.Args[0])
			if err != nil {
				return err
			}
			if !w.Git && branch == "" {
				return s.promoteFrom(ctx, c.Rack, w.App, "", p)
			}
			id, err := c.Rack.RunWorkflow(ctx, w, branch)
			if err != nil {
				return err
			}
			return s.Print(map[string]string{"build": id}, func() error {
				return s.Println("Started; follow it with: slipway git -a " + string(w.App))
			})
		}),
	})
	run.Flags().BoolVarP(&p.Wait, "wait", "w", true, "wait for the deployment to finish")
	run.Flags().StringVar(&branch, "branch", "",
		"branch to deploy, for a git connection (default: the connected branch)")
	c.AddCommand(run)
	return c
}

func (s CLI) listWorkflows(ctx context.Context, c shell.Call) error {
	list, err := c.Rack.Workflows(ctx)
	if err != nil {
		return err
	}
	return s.Print(list, func() error {
		var rows [][]string
		for _, w := range list {
			rows = append(rows, []string{w.ID, w.Kind, w.Name})
		}
		return s.Table([]string{"ID", "KIND", "NAME"}, rows)
	})
}
