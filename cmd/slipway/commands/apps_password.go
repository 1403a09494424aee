package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) appPasswordCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "password [NAME]", Names: shell.AppNames, Short: "Show the password that opens a preview with data",
		Long: "Show the user name and the password that a visitor needs for a preview with a\n" +
			"copy of real data. If the console is published, visitors sign in there instead.",
		Example: "  slipway apps password shop-pr-12", Args: shell.Between(0, 1),
		Run: s.withApp(s.showVisitorLogin),
	})
}

func (s CLI) showVisitorLogin(ctx context.Context, rack *client.Client, app api.AppName) error {
	login, err := rack.VisitorLogin(ctx, app)
	if err != nil {
		return err
	}
	return s.Print(login, func() error {
		_, err := fmt.Fprintf(s.Out, "User:     %s\nPassword: %s\n", login.User, login.Password)
		return err
	})
}
