package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) execCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "exec PROCESS|SERVICE [-- COMMAND...]", Names: shell.ProcessOrServiceNames,
		Short: "Run a command in a running process",
		Long: "Run a command in the container of a running process. If you name a service, the command runs in any\n" +
			"of its ready processes. On a terminal, the command gets a terminal too. The exit code is that of the\n" +
			"command. A command in one pair of quotes is split into words as in a manifest. Without one, a\n" +
			"terminal gets a shell.",
		Example: "  slipway exec web\n  slipway exec pabcdefghij -- cat /etc/hosts", Args: shell.Between(1, -1),
		Run: func(ctx context.Context, args []string) error {
			if len(args) == 1 && shell.Terminal(s.In) == nil {
				return shell.Usage("without a terminal, exec needs a command: slipway exec %s -- COMMAND", args[0])
			} else if len(args) == 1 {
				args = append(args, "sh")
			}
			rack, app, err := s.Open(ctx)
			if err != nil {
				return err
			}
			words, err := commandLine(args[1:])
			if err != nil {
				return err
			}
			c := s.Console()
			// The name may be a process or a service; the rack finds out which.
			e := client.Exec{
				Process: api.ProcessID(args[0]), Service: api.ServiceName(args[0]), Command: words, TTY: c.TTY, Size: c.Size,
			}
			return s.AttachStreams(ctx, c, func(ctx context.Context, streams client.Streams) (int, error) {
				return rack.Exec(ctx, app, e, streams)
			})
		},
	})
}
