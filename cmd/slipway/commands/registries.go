package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) registriesCommand() *cobra.Command {
	list := func(ctx context.Context, _ []string) error { return s.listRegistries(ctx) }
	c := s.NewCommand(shell.Command{
		Use: "registries", Short: "Manage the logins for image registries", Run: list,
		Long: "List the registries that the rack has a login for. Builds use it to pull images, both for FROM and\n" +
			"for those that manifests name. Passwords are never shown. Images that were pulled before stay in the\n" +
			"rack.",
		Example: "  slipway registries\n  slipway registries add ghcr.io ann < token\n  slipway registries remove ghcr.io",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List registries",
			Long: "List the registries that the rack has a login for.", Example: "  slipway registries list", Run: list}),
		s.NewCommand(shell.Command{
			Use: "add SERVER USERNAME [PASSWORD]", Short: "Add or replace the login for a registry", Args: shell.Between(2, 3),
			Long: "Add or replace the login for a registry. The builds of all apps use it. The password is read from\n" +
				"standard input, so that it stays out of the history of your shell; on a terminal, you are asked for\n" +
				"it. Docker Hub is docker.io. The login is not tested until the next build.",
			Example: "  slipway registries add registry.example.com:5000 ann < password\n  slipway registries add docker.io ann",
			Run:     s.addRegistry,
		}),
		s.NewCommand(shell.Command{
			Use: "remove SERVER", Short: "Remove the login for a registry", Args: shell.Between(1, 1),
			Loss:    shell.Loses("The rack forgets the password for %s. Builds that need it will fail."),
			Names:   shell.RegistryNames,
			Long:    "Remove the login for a registry. Builds that need it will fail.",
			Example: "  slipway registries remove ghcr.io",
			Run:     func(ctx context.Context, args []string) error { return s.removeRegistry(ctx, args[0]) },
		}),
	)
	return c
}

func (s CLI) listRegistries(ctx context.Context) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	registries, err := rack.Registries(ctx)
	if err != nil {
		return err
	}
	return s.Print(registries, func() error {
		var rows [][]string
		for _, r := range registries {
			rows = append(rows, []string{r.Server, r.Username, s.Ago(r.Changed)})
		}
		return s.Table([]string{"SERVER", "USERNAME", "CHANGED"}, rows)
	})
}

func (s CLI) addRegistry(ctx context.Context, args []string) error {
	login := api.RegistryLogin{Server: args[0], Username: args[1]}
	if _, err := api.RegistryServer(login.Server); err != nil {
		return shell.Usage("%w", err)
	}
	var err error
	if len(args) == 3 {
		login.Password = args[2]
	} else if login.Password, err = s.ReadSecret(ctx, "Password: "); err != nil {
		return err
	}
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	var r api.Registry
	err = s.Step("Adding registry "+shell.OneLine(login.Server), func() (string, error) {
		r, err = rack.PutRegistry(ctx, login)
		return "", err
	})
	if err != nil {
		return err
	}
	return s.Print(r, shell.Nothing)
}

func (s CLI) removeRegistry(ctx context.Context, server string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	err = s.Step("Removing registry "+shell.OneLine(server), func() (string, error) {
		return "", rack.RemoveRegistry(ctx, server)
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"server": server, "removed": true}, shell.Nothing)
}
