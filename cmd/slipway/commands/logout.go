package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) logoutCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "logout [RACK]", Names: shell.RackNames, Short: "Log out of a rack", Args: shell.Between(0, 1),
		Loss: s.logoutLoss,
		Long: "Log out of the current rack, or of RACK, and remove its token from this\n" +
			"machine.\n\n" +
			"If you logged in through a login provider, that login is revoked. A static\n" +
			"token stays valid until it expires or an admin removes it with\n" +
			"`slipway rack tokens remove`.",
		Example: "  slipway context logout\n  slipway context logout staging",
		Run:     func(ctx context.Context, args []string) error { return s.logout(ctx, shell.First(args)) },
	})
}

func (s CLI) logout(ctx context.Context, name string) error {
	if name != "" && s.RackFlag != "" && name != s.RackFlag {
		return shell.Usage("you named two racks: %q and -r %q", name, s.RackFlag)
	}
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	if name == "" {
		if name, _, err = s.ChooseRack(conf); err != nil {
			return err
		}
	}
	if name == "" {
		return shell.Usage("the rack and its token come from SLIPWAY_ADDR and SLIPWAY_TOKEN; unset them, " +
			"or name a saved rack: slipway context logout RACK")
	}
	if err := s.removeContext(name); err != nil {
		return err
	}
	if target := conf.Racks[name]; target.Person != "" {
		s.endLogin(ctx, target)
		return nil
	}
	s.Say("Its token stays valid; to end that, an admin runs: slipway rack tokens remove NAME")
	return nil
}

// logoutLoss names a static token. A person who has logged in through the provider can do that again.
func (s CLI) logoutLoss(_ context.Context, args []string) (string, error) {
	conf, err := s.LoadConfig()
	if err != nil {
		return "", err
	}
	name := shell.First(args)
	if name == "" {
		name, _, err = s.ChooseRack(conf)
	}
	if target, ok := conf.Racks[name]; !ok || target.Person != "" {
		return "", err
	}
	return "This machine forgets rack " + name + " and its token. The rack cannot show a token again.", nil
}
