package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/mcp"
	"slipway/cmd/slipway/shell"
)

func (s CLI) mcpCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "mcp", Short: "Serve a coding agent over the Model Context Protocol",
		Long: "Speak the Model Context Protocol on standard input and output. A coding agent can then read status,\n" +
			"causes, logs and metrics, and propose changes. It cannot approve them, or read values of variables.\n" +
			"Give the agent a token of its own with the role proposer.",
		Example: "  slipway mcp",
		Run: func(ctx context.Context, _ []string) error {
			rack, err := s.Connect(ctx)
			if err != nil {
				return err
			}
			return mcp.Serve(ctx, rack, s.In, s.Out)
		},
	})
}
