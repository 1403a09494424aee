package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/mcp"
	"slipway/cmd/slipway/shell"
)

func (s CLI) mcpCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "mcp", Short: "Run a Model Context Protocol server for coding agents",
		Long: "Run a Model Context Protocol (MCP) server on standard input and output. A\n" +
			"coding agent can use it to read status, causes, logs and metrics, and to\n" +
			"propose changes. The agent cannot approve changes or read the values of\n" +
			"environment variables.\n\n" +
			"Give the agent its own token with the proposer role.",
		Example: "  slipway rack mcp",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return mcp.Serve(ctx, c.Rack, s.In, s.Out)
		}),
	})
}
