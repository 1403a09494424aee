package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) switchCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "switch [RACK]", Names: shell.RackNames, Short: "Choose the current rack, or print its name",
		Args: shell.Between(0, 1),
		Long: "Choose the rack that commands use, like `slipway context use`. Without an\n" +
			"argument, the command prints the current rack's name.",
		Example: "  slipway context use production",
		Run: func(_ context.Context, args []string) error {
			if len(args) > 0 {
				return s.useContext(args[0])
			}
			return s.currentContext()
		},
	})
}
