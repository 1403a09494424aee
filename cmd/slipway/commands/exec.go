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
		Short: "Run a command or a shell in a running container",
		Long: "Run a command inside the container of a running process. If you pass a service,\n" +
			"Slipway picks one of its ready processes. You see the command's output, and\n" +
			"slipway exits with the command's exit code.\n\n" +
			"On a terminal, the session is interactive, and omitting the command opens a\n" +
			"shell. If you pass the whole command as one quoted string, it is split into\n" +
			"words the same way as a command in a manifest.",
		Example: "  slipway exec web\n  slipway exec pabcdefghij -- cat /etc/hosts", Args: shell.Between(1, -1),
		Check: func(_ context.Context, args []string) error {
			if len(args) == 1 && shell.Terminal(s.In) == nil {
				return shell.Usage("without a terminal, exec needs a command: slipway exec %s -- COMMAND", args[0])
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, call shell.Call) error {
			if len(call.Args) == 1 {
				call.Args = append(call.Args, "sh")
			}
			words, err := commandLine(call.Args[1:])
			if err != nil {
				return err
			}
			c := s.Console()
			// The name may be a process or a service; the rack finds out which.
			e := client.Exec{
				Process: api.ProcessID(call.Args[0]), Service: api.ServiceName(call.Args[0]),
				Command: words, TTY: c.TTY, Size: c.Size,
			}
			return s.AttachStreams(ctx, c, func(ctx context.Context, streams client.Streams) (int, error) {
				return call.Rack.Exec(ctx, call.App, e, streams)
			})
		}),
	})
}
