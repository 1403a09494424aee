package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) whoamiCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "whoami", Short: "Show who you are logged in as, and your role",
		Long: "Show your token's name and role, the apps that it has access to, and when it\n" +
			"expires. If the rack does not accept the token, the command exits with code 5.",
		Example: "  slipway context whoami\n  slipway context whoami -r production --json",
		Run:     s.OnRack(s.whoami),
	})
}

func (s CLI) whoami(ctx context.Context, c shell.Call) error {
	t, err := c.Rack.Caller(ctx)
	if err != nil {
		return err
	}
	info, err := c.Rack.Rack(ctx)
	if err != nil {
		return err
	}
	doc := struct {
		api.Token
		Rack string `json:"rack"`
	}{t, info.Name}
	return s.Print(doc, func() error {
		return s.PrintFields("Name", t.Name, "Role", t.Role, "Apps", tokenApps(t), "Expires", s.expiry(t), "Rack", info.Name)
	})
}
