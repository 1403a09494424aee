package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) versionCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "version", Short: "Print the CLI's and the rack's versions", Example: "  slipway rack version",
		Long: "Print the CLI's version and, if you are logged in, the rack's version.",
		Run: func(ctx context.Context, _ []string) error {
			if !s.JSON {
				if err := s.Println("client: " + s.Version); err != nil {
					return err
				}
			}
			doc := map[string]string{"client": s.Version}
			rack, err := s.Connect(ctx)
			if err != nil {
				return s.Print(doc, shell.Nothing) // no rack is chosen
			}
			info, err := rack.Rack(ctx)
			if err != nil {
				return err
			}
			doc["server"], doc["rack"] = info.Version, info.Name
			return s.Print(doc, func() error { return s.Println(fmt.Sprintf("server: %s (%s)", info.Version, info.Name)) })
		},
	})
}
