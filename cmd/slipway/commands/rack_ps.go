package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// rackPsCommand is `ps --rack-wide` under its Convox name.
func (s CLI) rackPsCommand() *cobra.Command {
	f := client.ProcessFilter{}
	c := s.NewCommand(shell.Command{
		Use: "ps", Short: "List the processes of all apps",
		Long:    "List the processes of all apps. This is the same as `slipway ps --rack-wide`.",
		Example: "  slipway rack ps", Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.listProcesses(ctx, c, f, true)
		}),
	})
	c.Flags().BoolVar(&f.All, "all", false, "include processes that have exited")
	return c
}
