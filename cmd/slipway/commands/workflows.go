package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) workflowsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "workflows", Short: "List and run pipelines", Run: s.listWorkflows,
		Long:    "List the pipelines that promote from one app to another. To add one, use `slipway pipeline set`.",
		Example: "  slipway workflows\n  slipway workflows run production",
	})
	p := PromoteFlags{}
	run := s.NewCommand(shell.Command{
		Use: "run ID", Short: "Run a pipeline", Args: shell.Between(1, 1), Example: "  slipway workflows run production",
		Long: "Promote through a pipeline, as `slipway promote --from` does.",
		Run: func(ctx context.Context, args []string) error {
			rack, err := s.Connect(ctx)
			if err != nil {
				return err
			}
			w, err := rack.FindWorkflow(ctx, args[0])
			if err != nil {
				return err
			}
			return s.promoteFrom(ctx, rack, w.App, "", p)
		},
	})
	run.Flags().BoolVarP(&p.Wait, "wait", "w", true, "wait until the deployment has ended")
	c.AddCommand(run)
	return c
}

func (s CLI) listWorkflows(ctx context.Context, _ []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	list, err := rack.Workflows(ctx)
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
